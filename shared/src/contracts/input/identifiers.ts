/** Hashes, origins and hybrid clock values are lower-case hex; an `hlc` has 16 digits, so that it sorts as text. */
import { z } from 'zod';
import { expected } from './expected.ts';

export const originPattern = /^[0-9a-f]{32}$/;
export const hashPattern = /^[0-9a-f]{64}$/;
export const hlcPattern = /^[0-9a-f]{16}$/;

export const originSchema = z.string().regex(originPattern, expected('32 hexadecimal digits'));
export const hashSchema = z.string().regex(hashPattern, expected('64 hexadecimal digits'));
export const hlcSchema = z.string().regex(hlcPattern, expected('16 hexadecimal digits'));
/** A consistency token, opaque to clients; see `consistency-token.ts`. The longest token contains 1,024 origins. */
export const tokenSchema = z
  .string()
  .regex(/^[A-Za-z0-9_-]{1,30042}$/, expected('a consistency token as it was received'));
/** A sequence number, or a number of entries. */
export const sizeSchema = z.int().min(0);
