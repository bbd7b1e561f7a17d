import { behavesLikeADestination } from '../../conformance/behaves-like-a-destination.ts';
import { createAddAndReadPolicy, PREFIX, SOURCE, startMemberBucketFixture } from '../../support/members/buckets.ts';

/** With a canary of its own for each check. */
async function bucket(kind: 'streaming' | 'copying', partsFrom = Number.MAX_SAFE_INTEGER, reads = false) {
  const fixture = await startMemberBucketFixture({ partsFrom });
  if (reads) fixture.fake.memory.allows = createAddAndReadPolicy(fixture.fake.memory);
  let now = Date.parse('2026-11-24T12:00:00Z');
  fixture.clock.now = () => new Date((now += 1000));
  return {
    destination: fixture[kind],
    held: async (key: string) => fixture.held(key),
    plant: async (key: string, bytes: Uint8Array) => fixture.lay(PREFIX + key, bytes),
    provide: async (key: string, bytes: Uint8Array) => fixture.lay(SOURCE + key, bytes),
    cleanup: fixture.stop,
  };
}

behavesLikeADestination('a bucket that is sent bodies', () => bucket('streaming'));
behavesLikeADestination('a bucket that is sent large bodies in parts', () => bucket('streaming', 1_000_000));
behavesLikeADestination('a bucket that copies from the vault', () => bucket('copying'), { copies: true });
behavesLikeADestination('a bucket that grants reads', () => bucket('streaming', Number.MAX_SAFE_INTEGER, true), {
  readsBack: true,
});
