import { expect, test } from '@jest/globals';
import type { Member } from '#core/members/members.ts';
import { readMember } from '#vault/members/members.ts';
import { readMemberStatusWithEstimate } from '#vault/members/status.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';

/** A member in the middle of its first delivery. */
async function createLaggingMember() {
  const fixture = createDeliveryFixture();
  for (const body of 'abcdefghijkl') await fixture.history.seal(Buffer.from(body));
  await fixture.join('bank-a');
  fixture.later(86_400 * 30);
  for (let turn = 0; turn < 2; turn++) {
    fixture.later(60);
    await fixture.run({ objects: 12, concurrency: 1 });
  }
  const readStatus = async () => {
    const member = (await readMember(fixture.vault, 'bank-a'))?.value as Member;
    return readMemberStatusWithEstimate(fixture.vault, member, undefined, fixture.registry.clock.now());
  };
  return { fixture, readStatus };
}

test('a consortium member’s status estimates the remaining upload time only while an upload runs', async () => {
  const { fixture, readStatus } = await createLaggingMember();
  expect((await readStatus()).estimateSeconds).toBeGreaterThan(0);
  fixture.later(3600);
  expect(await readStatus()).toMatchObject({ estimateSeconds: null, chains: [{ node: 'consortium' }] });
});

test('a member that has left the consortium is not shown as lagging', async () => {
  const { fixture, readStatus } = await createLaggingMember();
  await fixture.act('bank-a', { what: 'leave' });
  expect(await readStatus()).toMatchObject({ chains: [], progress: null, estimateSeconds: null });
});
