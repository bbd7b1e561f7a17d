import { join } from 'node:path';
import type { Vault } from '#core/vault.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { connectReplica, type Replica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { loadOrCreateKey } from '#ledgers/lightning/replication/replica/replica-folder.ts';
import type { ReplicaServer } from '#ledgers/lightning/replication/replica/server.ts';
import type { LogWriter } from '#ledgers/lightning/replication/vault/log.ts';
import { serveVaultReplica, type VaultServerOptions } from '#ledgers/lightning/replication/vault/serve.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';

/** Machines whose node `alice` waits for one vault. Each has a folder here. */
export class MachinesFixture implements AsyncDisposable {
  readonly warnings: string[] = [];
  readonly #folder: string;
  readonly #vault: Vault;
  readonly #age: Awaited<ReturnType<typeof generateAgeIdentity>>;
  readonly #nodeKey: string = generatePrivateKey();
  readonly #running = new Map<string, ReplicaServer>();

  private constructor(folder: string, vault: Vault, age: Awaited<ReturnType<typeof generateAgeIdentity>>) {
    this.#folder = folder;
    this.#vault = vault;
    this.#age = age;
  }

  static async in(folder: string, vault: Vault): Promise<MachinesFixture> {
    return new MachinesFixture(folder, vault, await generateAgeIdentity());
  }

  /** Resolves to a connection of the node on this machine. */
  async start(machine: string, options: Partial<VaultServerOptions> = {}): Promise<Replica> {
    const folder = join(this.#folder, machine);
    const key = loadOrCreateKey(folder);
    const writer = await this.writerOf(machine);
    const server = await serveVaultReplica({
      folder,
      key,
      nodes: new Map([['alice', [computePublicKeyPin(this.#nodeKey)]]]),
      host: '127.0.0.1',
      port: 0,
      compactAt: 1e9,
      verifyEvery: 1e13,
      shipEvery: 1e9,
      checkEvery: 1e13,
      journalSize: 64 * 1024,
      writer,
      signedBy: await writer.signer.fingerprint(),
      signal: AbortSignal.any([]),
      warn: (line) => this.warnings.push(line),
      ...options,
    });
    this.#running.set(machine, server);
    return this.connect(machine);
  }

  connect(machine: string, lease = 1): Promise<Replica> {
    const pin = computePublicKeyPin(loadOrCreateKey(join(this.#folder, machine)));
    const address = { host: '127.0.0.1', port: this.#running.get(machine)?.port ?? 0, pin };
    return connectReplica({ ...address, key: this.#nodeKey, node: 'alice', lease });
  }

  /** The same on a new machine, which begins with what the vault has. */
  restore(machine: string): Promise<Replica> {
    return this.start(machine, { decrypt: createAgeDecryption(this.#age.identity) });
  }

  async stop(machine: string): Promise<void> {
    await this.#running.get(machine)?.close();
    this.#running.delete(machine);
  }

  async writerOf(machine: string): Promise<Omit<LogWriter, 'node'>> {
    const signer = await createKeyFileSigner(join(this.#folder, machine, 'key.pem'));
    const encryption = createAgeEncryption([this.#age.recipient]);
    return { vault: this.#vault, signer, encryption, clock: { now: () => new Date() } };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const machine of [...this.#running.keys()]) await this.stop(machine);
  }
}
