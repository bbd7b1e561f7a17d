import type * as z from 'zod';
import { defineError } from '../core/errors.ts';
import type { NetworkName, NodeName } from '../core/names.ts';
import type { ByteFilter, Encryption, Signer } from '../core/ports.ts';
import type { Vault, VaultJanitor } from '../core/vault.ts';
import type { LedgerRecords } from '../protocols/ledger-records.ts';
import { openArtifact, storeArtifact } from './artifact.ts';
import { putDocument, putSigned, readDocument } from './documents.ts';
import { claimVaultFormat } from './format.ts';
import { ledgerKey, signatureKey } from './layout.ts';
import { checkSigned, publishKey, type Trust } from './trust.ts';

export const RecordUntrusted = defineError('RecordUntrusted', 'violation', (key: string, why: string) => [
  `${key} ${why}; it was not used`,
  'Find out who wrote it. If the signing key was changed, name the earlier one in `signing.earlier` of the config.',
]);

/** Where records can be removed, and a line for each place where something remains. The vault itself comes last. */
export interface Deletion {
  readonly places: readonly { readonly vault: Vault; readonly janitor: Pick<VaultJanitor, 'remove'> }[];
  readonly remains: readonly string[];
}

interface RecordPorts {
  readonly vault: Vault;
  readonly network: NetworkName;
  readonly node: NodeName;
  readonly signal: AbortSignal;
  /** Opened only when they are needed: the night's machine may have only some of the keys. */
  readonly signer: () => Promise<Signer>;
  readonly trust: () => Promise<Trust>;
  readonly encryption: () => Promise<Encryption>;
  /** Undefined if no identity was given. */
  readonly decryption: () => Promise<ByteFilter | undefined>;
  readonly deletion: () => Promise<Deletion>;
}

/** What needs no key. */
export function readLedgerRecords(ledger: string, vault: Vault): Pick<LedgerRecords, 'read' | 'names'> {
  return {
    read: async (name, schema) => (await readDocument(vault, ledgerKey(ledger, name), schema))?.value,
    names: async (folder) => {
      const objects = await Array.fromAsync(vault.list(ledgerKey(ledger, folder)));
      return objects.map(({ key }) => key.slice(ledgerKey(ledger, '').length));
    },
  };
}

/** The records of `ledger` in a vault. */
export function ledgerRecords(ledger: string, ports: RecordPorts): LedgerRecords {
  const { vault, network, node, signal } = ports;
  const keyOf = (name: string): string => ledgerKey(ledger, name);
  return {
    ...readLedgerRecords(ledger, vault),
    prepare: async () => {
      await claimVaultFormat(vault, network);
      await publishKey(vault, await ports.signer());
      await ports.encryption();
    },
    put: async (name, document) => {
      await claimVaultFormat(vault, network);
      return (await putDocument(vault, keyOf(name), document)).won;
    },
    putSigned: async (name, document) => {
      await claimVaultFormat(vault, network);
      const signer = await ports.signer();
      await publishKey(vault, signer);
      return (await putSigned(vault, signer, keyOf(name), document)).won;
    },
    readSigned: (name, schema) => readSigned(keyOf(name), schema, ports),
    store: async (name, bytes, content) => {
      await claimVaultFormat(vault, network);
      const encryption = await ports.encryption();
      return storeArtifact(vault, keyOf(name), bytes, {
        ...{ content, compress: 'zstd', encryption, signal },
        context: { network, node, component: content },
      });
    },
    remove: async (name) => {
      const { places, remains } = await ports.deletion();
      for (const place of places) {
        // The document is the last one in this order, so that an interrupted removal still finds it.
        const keys = (await Array.fromAsync(place.vault.list(keyOf(name)))).map(({ key }) => key);
        for (const key of keys) await place.janitor.remove(key);
      }
      return remains;
    },
    open: (artifact) => opened(artifact, ports),
  };
}

async function readSigned<S extends z.ZodType>(
  key: string,
  schema: S,
  { vault, trust }: RecordPorts,
): Promise<z.infer<S> | undefined> {
  const document = await readDocument(vault, key, schema);
  if (document === undefined) return undefined;
  const { value, bytes } = document;
  const known = await trust();
  for (const signer of known.keys()) {
    const checked = await checkSigned(vault, known, signer, bytes, (digest) => signatureKey(key, digest));
    if (checked === 'good') return value;
    if (checked === 'missing') throw new RecordUntrusted(key, 'has no signature');
  }
  throw new RecordUntrusted(key, 'was not signed by a key that this config trusts');
}

async function* opened(
  artifact: Parameters<LedgerRecords['open']>[0],
  { vault, decryption }: RecordPorts,
): AsyncGenerator<Uint8Array, void> {
  yield* openArtifact(vault, artifact, await decryption());
}
