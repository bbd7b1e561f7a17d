import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { NetworkName, NodeName } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createKeyFileSigner, generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import type { DumpCommandPorts, LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { NoSuchSet } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { createLedgerRecords } from '#vault/records/ledger-records.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';

type RecordPorts = Parameters<typeof createLedgerRecords>[1];

export interface CommandFixture extends AsyncDisposable {
  readonly folder: string;
  readonly vault: MemoryVault;
  /** The notes and warnings that the command printed. */
  readonly messages: string[];
  ports(options?: LedgerCommandPorts['options'], more?: Partial<DumpCommandPorts>): DumpCommandPorts;
  /** The ledger's records, with some ports replaced. */
  recordsWith(more: Partial<RecordPorts>): LedgerCommandPorts['records'];
  /** Empties the vault, the messages and the folder. Keeps the keys. */
  clear(): Promise<void>;
}

/** Creates the ports for a ledger's own commands: an in-memory vault, real keys and a temporary folder. */
export async function createCommandFixture(
  ledger: string,
  now = () => new Date('2026-12-23T23:10:00.000Z'),
): Promise<CommandFixture> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-command-'));
  const vault = new MemoryVault();
  const messages: string[] = [];
  const { recipient, identity } = await generateAgeIdentity();
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));
  const signer = await createKeyFileSigner(join(folder, 'signing-key.pem'));
  const { signal } = new AbortController();
  const usual: RecordPorts = {
    vault,
    signal,
    network: 'acme' as NetworkName,
    node: 'validator-1' as NodeName,
    signer: async () => signer,
    trust: async () => resolveTrustedKeys(vault, [await signer.publicKeyPem()]),
    encryption: async () => createAgeEncryption([recipient]),
    decryption: async () => createAgeDecryption(identity),
    deletion: async () => ({ places: [{ vault, janitor: vault }], remains: [] }),
  };
  const recordsWith = (more: Partial<RecordPorts>) => createLedgerRecords(ledger, { ...usual, ...more });
  const records = recordsWith({});
  const failUnexpectedCall = (): never => {
    throw new Error('this command should not call this port');
  };
  return {
    folder,
    vault,
    messages,
    recordsWith,
    ports: (options = {}, more = {}) => ({
      options,
      signal,
      now,
      records,
      person: 'op on night-machine',
      http: (urls, settings) => createGuardedHttp(createOriginAllowlist(urls), settings),
      secret: failUnexpectedCall,
      formatCommand: (words) => `ledgerhold ${words}`,
      readDumpRows: async function* () {},
      readDatabaseRows: async function* () {},
      streamDumpSql: async function* () {},
      streamDatabaseSql: async function* () {},
      readRdsUsers: async () => ({}),
      findNewestSet: async (): Promise<Manifest | undefined> => undefined,
      openComponent: () => Promise.reject(new NoSuchSet('validator-1', [])),
      queryFacts: async () => ({ unknown: 'no database in this test' }),
      readUserFile: async (path) => ({ path: join(folder, path), bytes: await readFile(join(folder, path)) }),
      resolveNewFilePath: async (path) => resolve(folder, path),
      writeSecret: async (path, bytes) =>
        writeFile(path, Buffer.concat(await Array.fromAsync(bytes)), { mode: 0o600, flag: 'wx' }),
      note: (line) => void messages.push(line),
      warn: (line) => void messages.push(line),
      ...more,
    }),
    clear: async () => {
      vault.objects.clear();
      messages.length = 0;
      for (const name of await readdir(folder)) if (name !== 'signing-key.pem') await rm(join(folder, name));
    },
    [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }),
  };
}

export const readFileMode = async (path: string): Promise<string> => ((await stat(path)).mode & 0o777).toString(8);
