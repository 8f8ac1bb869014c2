import { z } from 'zod';

const ids = z.array(z.string().min(1).max(256).normalize('NFC')).optional();

/** The file with revoked credentials: tokens by their `jti`, API keys by their id, and principals. */
export const revocationFileSchema = z.strictObject({ tokens: ids, apiKeys: ids, subjects: ids });
