import { expect, test } from '@jest/globals';
import type { Member } from '../../../src/core/members/members.ts';
import { readMember } from '../../../src/vault/members/members.ts';
import { readMemberStatusWithEstimate } from '../../../src/vault/members/status.ts';
import { createDeliveryFixture } from '../../support/members/delivery-world.ts';

/** A member in the middle of its first delivery. */
async function createLaggingMember() {
  const world = createDeliveryFixture();
  for (const body of 'abcdefghijkl') await world.history.seal(Buffer.from(body));
  await world.join('bank-a');
  world.later(86_400 * 30);
  for (let turn = 0; turn < 2; turn++) {
    world.later(60);
    await world.run({ objects: 12, concurrency: 1 });
  }
  const readStatus = async () => {
    const member = (await readMember(world.vault, 'bank-a'))?.value as Member;
    return readMemberStatusWithEstimate(world.vault, member, undefined, world.registry.clock.now());
  };
  return { world, readStatus };
}

test('a member has a time left only while a delivery is running', async () => {
  const { world, readStatus } = await createLaggingMember();
  expect((await readStatus()).estimateSeconds).toBeGreaterThan(0);
  world.later(3600);
  expect(await readStatus()).toMatchObject({ estimateSeconds: null, chains: [{ node: 'consortium' }] });
});

test('a member that has left has no lag', async () => {
  const { world, readStatus } = await createLaggingMember();
  await world.act('bank-a', { what: 'leave' });
  expect(await readStatus()).toMatchObject({ chains: [], progress: null, estimateSeconds: null });
});
