import { createHash, generateKeyPairSync, sign } from 'node:crypto';
import type { ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import { NetworkName, type Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { computeKeyFingerprint } from '#io/crypto/signatures.ts';
import { getAgreementKey, getChainFileKey, getChainManifestKey, getRecordKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent, putSigned } from '#vault/logs/documents.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { endorseKey, storeSignerPublicKey } from '#vault/logs/trust.ts';

/** A signer with a new in-memory key. */
export function createToySigner(): Signer {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
  return {
    fingerprint: async () => computeKeyFingerprint(pem),
    publicKeyPem: async () => pem,
    sign: async (bytes) => sign('sha256', bytes, privateKey),
  };
}

/** A shared signer, for tests that do not care which key signs. */
export const sharedToySigner = createToySigner();

const hashText = (text: string): string => `0x${createHash('sha256').update(text).digest('hex')}`;
const sha256 = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest('hex') as Sha256;

/** A chain history whose files hold arbitrary bytes: deliveries never parse them. */
export class ToyHistory {
  readonly vault: Vault;
  readonly node: string;
  /** Signs the next manifest. If it is a new key, `endorser` endorses it. */
  signer: Signer;
  endorser: Signer | undefined;
  /** The newest record, which the next manifest may mark as orphaned. */
  #newest: ChainManifest['records'][number] | undefined;
  #previous: Sha256 | null = null;
  #seq = 0;
  #blocks = 0;

  constructor(vault: Vault, signer: Signer = sharedToySigner, node = 'consortium') {
    this.vault = vault;
    this.signer = signer;
    this.node = node;
  }

  get isEmpty(): boolean {
    return this.#blocks === 0;
  }

  /** Writes one file for each body, and a signed manifest for them. */
  async seal(...bodies: readonly Uint8Array[]): Promise<void> {
    await this.sealAfter([], ...bodies);
  }

  /** Like `seal`, after a reorganization that orphans the newest record. */
  async reorganise(...bodies: readonly Uint8Array[]): Promise<void> {
    await this.sealAfter(this.#newest === undefined ? [] : [this.#newest], ...bodies);
  }

  private async sealAfter(orphaned: ChainManifest['orphaned'], ...bodies: readonly Uint8Array[]): Promise<void> {
    const { vault, node } = this;
    await initOrAssertVaultNetwork(vault, NetworkName.parse('acme'));
    this.#seq += 1;
    const slot = `slot-${this.#seq}`;
    const at = '2026-11-01T00:00:00.000Z';
    const files = bodies.map((body) => {
      this.#blocks += 1;
      return { body, block: this.#blocks - 1, name: `${slot}-block-${this.#blocks - 1}-${this.#blocks - 1}.rlp` };
    });
    const end = { number: this.#blocks - 1, hash: hashText(`block ${this.#blocks - 1}`) };
    const answer = { validator: 'bank-a', at, number: end.number, hash: end.hash, outcome: 'agrees' };
    const evidence = { end, rule: 'all', monitor: 'monitor', answers: [answer], rounds: 1 };
    const common = { network: 'acme', node, slot };
    const records = await Promise.all(
      files.map(async ({ body, block, name }) => {
        async function* streamBody() {
          yield body;
        }
        await vault.writeOnce(getChainFileKey(node, name), streamBody());
        const ref = { number: block, hash: hashText(`block ${block}`), parentHash: hashText(`block ${block - 1}`) };
        const record = {
          format: 'ledgerhold/chain-record/1',
          ...common,
          start: ref,
          end: ref,
          transactions: 0,
          rules: {},
          file: { name, size: body.length, sha256: sha256(body), compression: 'none', blockBytes: body.length },
          client: 'toy',
          exportedAt: at,
          evidence,
        } as ChainRecord;
        return {
          key: getRecordKey(node, name),
          sha256: (await putDocumentIfAbsent(vault, getRecordKey(node, name), record)).sha256,
        };
      }),
    );
    const agreement = getAgreementKey({ node, slot, fence: 1 });
    const agreed = await putDocumentIfAbsent(vault, agreement, {
      format: 'ledgerhold/chain-agreement/1',
      ...common,
      fence: 1,
      after: this.#seq - 1,
      base: null,
      orphaned: [],
      evidence,
    });
    if (this.endorser !== undefined) await endorseKey(vault, this.endorser, await this.signer.publicKeyPem());
    const manifest = {
      format: 'ledgerhold/chain-manifest/1',
      network: 'acme',
      node,
      protocol: 'ethereum',
      seq: this.#seq,
      previous: this.#previous,
      slot,
      fence: 1,
      reason: 'manual',
      sealedAt: at,
      agreement: { key: agreement, sha256: agreed.sha256 },
      records,
      orphaned,
      head: end,
      signer: await storeSignerPublicKey(vault, this.signer),
    } as unknown as ChainManifest;
    this.#newest = records.at(-1) ?? this.#newest;
    this.#previous = (await putSigned(vault, this.signer, getChainManifestKey(node, this.#seq), manifest)).sha256;
  }
}
