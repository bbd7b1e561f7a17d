import { expect, test } from '@jest/globals';
import type { Manifest } from '#core/sets/manifest.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { readAllBytes, toByteStream } from '#io/streams/chunks.ts';
import { readIdentityKeys } from '#protocols/canton/splice/identity-keys.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';
import {
  AUTH_KEY,
  BEFORE_ROTATION,
  backUp,
  exportIdentities,
  NEW_KEYS,
  omitSerials,
  ROTATED,
} from '#test/support/sets/rotated-participant.ts';

let stored: { readonly bytes: Buffer; readonly own: Manifest; readonly newest: Manifest };
const toSet = (value: Manifest) => ({ manifest: { value }, report: { set: 'validator-1/7' } });

await replaceExports('features/shared/evidence/recording', {
  withRecording: (ctx: unknown, _: string, work: (ctx: unknown) => unknown) => work(ctx),
});
await replaceExports('features/restore/survey/open-component', {
  openComponentArtifact: async () => ({
    set: toSet(stored.own),
    artifact: { content: 'json', plain: { size: stored.bytes.length } },
    bytes: toByteStream(stored.bytes),
  }),
  loadSetToRead: async () => ({ set: toSet(stored.newest) }),
});
await replaceExports('features/restore/shared/pipe', {
  writeToPipe: (write: (bytes: unknown) => unknown, bytes: unknown) => write(bytes),
});
const { extractComponent } = await import('#features/restore/kinds/file/extract.ts');

/** The identities were downloaded when the new keys existed, and before they were announced. */
async function extract(exported: object, protocol = 'splice', present = ROTATED) {
  const own = { ...(await backUp(omitSerials(present, 2, 3, 4, 5))), protocol };
  stored = { bytes: Buffer.from(JSON.stringify(exported)), own, newest: await backUp(present) };

  const warnings: string[] = [];
  const ctx = { report: ({ message }: { message: string }) => warnings.push(message) } as unknown as VaultContext;
  let text = '';
  const pipe = async (bytes: AsyncIterable<Uint8Array>) => void (text = String(await readAllBytes(bytes)));
  await extractComponent(ctx, { component: 'identities', to: '-', pipe: pipe as never });
  return { text, warnings: warnings.join() };
}

const listAnnounced = (identities: Parameters<typeof readIdentityKeys>[0]): string[] =>
  readIdentityKeys(identities)
    .announced.map(({ fingerprint }) => fingerprint)
    .toSorted();

const PRESENT = [AUTH_KEY, ...NEW_KEYS].toSorted();

test('the extracted identities of a validator name its present keys', async () => {
  const exported = exportIdentities(ROTATED);
  expect(listAnnounced(exported)).not.toEqual(PRESENT);
  expect(listAnnounced(JSON.parse((await extract(exported)).text))).toEqual(PRESENT);
});

test('so do those of a super validator’s participant, and the rest stays', async () => {
  const others = { sequencer: { id: 'SEQ::one' }, domain_id: 'global' };
  const { text } = await extract({ identities: { participant: exportIdentities(ROTATED), ...others } }, 'splice-sv');

  const { participant, ...rest } = JSON.parse(text).identities;
  expect([listAnnounced(participant), rest]).toEqual([PRESENT, others]);
});

test('identities that lack the new keys are written as they are, with a warning', async () => {
  const exported = exportIdentities(BEFORE_ROTATION);
  const text = JSON.stringify(exported);

  expect(await extract(exported)).toEqual({ text, warnings: expect.stringContaining('may name revoked keys') });
  expect(await extract(exported, 'splice', BEFORE_ROTATION)).toEqual({ text, warnings: '' });
});
