import { expect, test } from '@jest/globals';
import type { Reading } from '#core/sets/positions.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { verifySetContents } from '#vault/verify/deep.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildReading, generateKeys, healthy, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

/** Only a deep verification can compare the positions of this backup, because the app's receipt has none. */
async function verifyWithAppAt(position: number) {
  const vault = new MemoryVault();
  const keys = generateKeys();
  const unread: Reading = { status: 'unknown', reason: 'its schema is too new' };
  await runToyBackup({ vault, keys }, 'slot', {}, { ...healthy, app: unread });

  const app = buildReading('app', 'seen', position);
  const protocol: Protocol = {
    ...toyProtocol,
    contents: { toy: (bytes) => (Buffer.from(bytes).includes('app') ? app : healthy.ledger) },
  };
  const options = { vault, publicKeys: [keys.publicKey], lookupProtocol: () => protocol };
  const { status, sets } = await verifyVault({
    ...options,
    depth: 'bytes',
    deep: (proof, manifest) => verifySetContents(proof, manifest, options),
  });
  const violations = sets.flatMap(({ findings }) => findings).filter(({ level }) => level === 'violation');
  return { status, violations: violations.map(({ code }) => code) };
}

test('verify --deep fails if an app whose position the backup could not read is ahead of its ledger', async () => {
  expect(await verifyWithAppAt(7)).toEqual({ status: 'unknown', violations: [] });
  expect(await verifyWithAppAt(8)).toEqual({ status: 'violated', violations: ['POSITIONS_VIOLATED'] });
});
