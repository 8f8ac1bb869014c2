import type { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { everything } from '../../store/keys.ts';
import type { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';

/** Changes every hash in the stored tree of `log`. */
export async function corruptTree({ disk }: MemoryLogStore, log: OriginLog): Promise<void> {
  const tiles = [...disk.range('tiles', everything)].filter(([key]) => key.toHex().startsWith(log.id));
  await disk.write(tiles.map(([key, tile]) => ({ table: 'tiles', key, value: tile.map((byte) => byte ^ 1) })));
}
