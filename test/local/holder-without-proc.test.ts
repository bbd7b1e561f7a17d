import * as fs from 'node:fs';
import { expect, jest, test } from '@jest/globals';

const failAsMissing = () => {
  throw Object.assign(new Error('no such file'), { code: 'ENOENT' });
};
jest.unstable_mockModule('node:fs', () => ({ ...fs, readFileSync: failAsMissing, readlinkSync: failAsMissing }));
const { createLeaseHolderId, isHolderProcessCertainlyDead, isHolderVisible } = await import('#local/holder.ts');

test('without /proc, a holder on this machine is neither seen to run nor taken for dead, so it can be taken over', () => {
  const holder = createLeaseHolderId();
  expect([isHolderVisible(holder), isHolderProcessCertainlyDead(holder)]).toEqual([false, false]);
});
