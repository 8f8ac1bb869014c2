/** Heads in the format of transparency logs: https://c2sp.org/tlog-checkpoint, in a https://c2sp.org/signed-note. */
import { createHash } from 'node:crypto';
import type { Checkpoint } from '@grapevine/shared/contracts/cluster/audit.ts';
import type { Head, HeadSigner } from '@grapevine/shared/log/head.ts';

/** The signature type of Ed25519. */
const ed25519 = Uint8Array.of(1);

/**
 * Signs a head with the key of this node. The key's name equals the first line only if the log is this node's own; for
 * other logs, the node only states what it holds. The same key signs `headBytes`, which begin with `grapevine-`. These
 * texts begin with `grapevine/`, so a signature of one kind is never valid as the other.
 */
export function signCheckpoint({ origin, size, root }: Head, signer: HeadSigner): Checkpoint {
  return signNote(`grapevine/${origin}\n${size}\n${root.toBase64()}\n`, `grapevine/${signer.origin}`, signer);
}

/** Signs a text that ends with a line break. `keyName` must contain no spaces and no `+`. */
export function signNote(text: string, keyName: string, signer: HeadSigner): Checkpoint {
  const key = Buffer.concat([ed25519, signer.publicKey]);
  const keyId = createHash('sha256').update(`${keyName}\n`).update(key).digest().subarray(0, 4);
  const signature = Buffer.concat([keyId, signer.sign(Buffer.from(text))]);
  return {
    note: `${text}\n— ${keyName} ${signature.toBase64()}\n`,
    verifierKey: `${keyName}+${keyId.toHex()}+${key.toBase64()}`,
  };
}
