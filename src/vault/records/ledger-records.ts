import type * as z from 'zod';
import { defineError } from '#core/errors.ts';
import type { NetworkName, NodeName } from '#core/names.ts';
import type { ByteFilter, Encryption, Signer } from '#core/ports.ts';
import type { Vault, VaultJanitor } from '#core/vault.ts';
import type { LedgerRecords } from '#protocols/contracts/ledger-records.ts';
import { listKeys } from '../access/listing.ts';
import { removeObject } from '../files/remove.ts';
import { getLedgerRecordKey } from '../layout/layout.ts';
import { putDocumentIfAbsent, putSigned, readDocument } from '../logs/documents.ts';
import { assertVaultNetwork, initOrAssertVaultNetwork } from '../logs/format.ts';
import { checkTrustedSignature, storeSignerPublicKey, type Trust } from '../logs/trust.ts';
import { openDecodedArtifactStream, storeArtifact } from '../transfer/artifact.ts';

export const RecordUntrusted = defineError('RecordUntrusted', 'violation', (key: string, why: string) => [
  `${key} ${why}; it was not used`,
  'Find out who wrote it. If the signing key was changed, name the earlier one in `signing.earlier` of the config.',
]);

/** The vaults to delete records from (the primary last), and a message for each location where data remains. */
export interface Deletion {
  readonly places: readonly { readonly vault: Vault; readonly janitor: Pick<VaultJanitor, 'remove'> }[];
  readonly remains: readonly string[];
}

interface RecordPorts {
  readonly vault: Vault;
  readonly network: NetworkName;
  readonly node: NodeName;
  readonly signal: AbortSignal;
  /** Keys are loaded lazily, because the machine that runs unattended backups may have only some of them. */
  readonly signer: () => Promise<Signer>;
  readonly trust: () => Promise<Trust>;
  readonly encryption: () => Promise<Encryption>;
  /** Undefined if no identity was given. */
  readonly decryption: () => Promise<ByteFilter | undefined>;
  readonly deletion: () => Promise<Deletion>;
}

/** Returns the record operations that need no signing or encryption key. */
export function createLedgerRecordReader(ledger: string, vault: Vault): Pick<LedgerRecords, 'read' | 'listNames'> {
  return {
    read: async (name, schema) => (await readDocument(vault, getLedgerRecordKey(ledger, name), schema))?.value,
    listNames: async (folder) => {
      const objects = await Array.fromAsync(vault.list(getLedgerRecordKey(ledger, folder)));
      return objects.map(({ key }) => key.slice(getLedgerRecordKey(ledger, '').length));
    },
  };
}

/** The records of `ledger` in a vault. */
export function createLedgerRecords(ledger: string, ports: RecordPorts): LedgerRecords {
  const { vault, network, node, signal } = ports;
  const getKey = (name: string): string => getLedgerRecordKey(ledger, name);
  return {
    ...createLedgerRecordReader(ledger, vault),
    prepare: async () => {
      await initOrAssertVaultNetwork(vault, network);
      await storeSignerPublicKey(vault, await ports.signer());
      await ports.encryption();
    },
    put: async (name, document) => {
      await initOrAssertVaultNetwork(vault, network);
      return (await putDocumentIfAbsent(vault, getKey(name), document)).won;
    },
    putSigned: async (name, document) => {
      await initOrAssertVaultNetwork(vault, network);
      const signer = await ports.signer();
      await storeSignerPublicKey(vault, signer);
      return (await putSigned(vault, signer, getKey(name), document)).won;
    },
    readSigned: (name, schema) => readRecordRequiringTrustedSignature(getKey(name), schema, ports),
    store: async (name, bytes, content) => {
      await initOrAssertVaultNetwork(vault, network);
      const encryption = await ports.encryption();
      return storeArtifact(vault, getKey(name), bytes, {
        content,
        compress: 'zstd',
        encryption,
        signal,
        context: { network, node, component: content },
      });
    },
    remove: async (name) => {
      const { places, remains } = await ports.deletion();
      for (const { vault: each } of places) await assertVaultNetwork(each, network);
      for (const location of places) {
        // The record's JSON document sorts last and so is deleted last: a retry after an interruption still finds it.
        for (const key of await listKeys(location.vault, getKey(name)))
          await removeObject(location.janitor, key, { code: 'ledger-record' });
      }
      return remains;
    },
    async *open(artifact) {
      yield* openDecodedArtifactStream(vault, artifact, await ports.decryption());
    },
  };
}

async function readRecordRequiringTrustedSignature<S extends z.ZodType>(
  key: string,
  schema: S,
  { vault, trust }: RecordPorts,
): Promise<z.infer<S> | undefined> {
  const document = await readDocument(vault, key, schema);
  if (document === undefined) return undefined;
  const known = await trust();
  for (const signer of known.keys()) {
    const checked = await checkTrustedSignature(vault, known, document, signer);
    if (checked === 'good') return document.value;
    if (checked === 'missing') throw new RecordUntrusted(key, 'has no signature');
  }
  throw new RecordUntrusted(key, 'was not signed by a key that this config trusts');
}
