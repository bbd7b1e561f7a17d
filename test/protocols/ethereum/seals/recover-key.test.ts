import { randomBytes } from 'node:crypto';
import { beforeAll, describe, expect, test } from '@jest/globals';
import { createKeccak256, type Keccak } from '#protocols/ethereum/blocks/keccak.ts';
import { createBlockVerifier } from '#protocols/ethereum/blocks/verify-blocks.ts';
import { readHeaderSeals } from '#protocols/ethereum/seals/read-seals.ts';
import { loadNativeKeyRecovery } from '#protocols/ethereum/seals/recover-key.ts';
import type { RecoverKey } from '#protocols/ethereum/seals/signer.ts';
import { createSignerRecovery } from '#protocols/ethereum/seals/signer.ts';
import { loadWasmKeyRecovery } from '#protocols/ethereum/seals/wasm-recovery.ts';
import { feedVerifier } from '#protocols/ethereum/verify-file.ts';
import { readFixture } from '#test/support/fixtures.ts';

/** Only machines with both can compare them. */
const native = loadNativeKeyRecovery();
const describeWithNative =
  native === undefined
    ? describe.skip.bind(undefined, 'native (no binary for this machine)')
    : describe.bind(undefined, 'native');
let wasm: RecoverKey = () => undefined;
let keccak: Keccak = () => new Uint8Array(32);
beforeAll(async () => {
  [wasm, keccak] = [await loadWasmKeyRecovery(), await createKeccak256()];
});

const both = (hash: Uint8Array, signature: Uint8Array, recovery: 0 | 1): (string | undefined)[] =>
  [native, wasm].map((recover) => {
    const key = recover?.(hash, signature, recovery);
    return key && Buffer.from(key).toString('hex');
  });

describeWithNative(() => {
  test('native and WebAssembly key recovery agree on random and invalid signatures', () => {
    const hash = randomBytes(32);
    const zero = new Uint8Array(64);
    const most = new Uint8Array(64).fill(255);
    for (const signature of [zero, most, ...Array.from({ length: 20 }, () => randomBytes(64))]) {
      const [one, other] = both(hash, signature, 0);
      expect(other).toBe(one);
    }
    expect(both(hash, zero, 0)).toEqual([undefined, undefined]);
  });
});

describe('validator signatures of recorded chains', () => {
  test.each(['qbft', 'ibft'])(
    'WebAssembly and native code derive the same signers from the signatures of a real %s chain',
    async (name) => {
      const strangers: string[] = [];
      const keys: (string | undefined)[][] = [];
      const signer = createSignerRecovery(keccak, (hash, signature, recovery) => {
        keys.push(both(hash, signature, recovery), both(hash, signature, recovery === 0 ? 1 : 0));
        return wasm(hash, signature, recovery);
      });
      const verifier = createBlockVerifier(keccak, 'auto', (bytes, layout) => {
        const { listed, signers } = readHeaderSeals(bytes, layout, false, { keccak, recoverSigner: signer });
        strangers.push(...signers.filter((one) => !listed.includes(one)));
      });
      const bytes = readFixture(`private-chains/${name}/chain-node0.rlp`);
      await feedVerifier(
        (async function* () {
          yield bytes;
        })(),
        verifier,
      );
      expect([verifier.report().problems, strangers]).toEqual([[], []]);
      const [byNative, byWasm] = [0, 1].map((which) => keys.map((key) => key[which]));
      // Each seal has another key with each recovery number.
      expect(byWasm?.length).toBeGreaterThan(800);
      expect(byWasm?.some((key, at) => at % 2 === 1 && key === byWasm[at - 1])).toBe(false);
      if (native !== undefined) expect(byWasm).toEqual(byNative);
    },
  );
});
