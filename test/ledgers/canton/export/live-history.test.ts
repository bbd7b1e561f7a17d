import { expect, test } from '@jest/globals';
import type { Facts } from '#core/sets/facts.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';
import { buildRows } from '#test/support/sets/canton-facts.ts';
import { buildContents, ONE, UID } from '#test/support/sets/participant-ledger.ts';

/** Every database answers with these, and has one client that may write. */
let facts: Facts;
await replaceExports('protocols/readers/database-reader', {
  createDirectReader: () => ({
    readPositions: async () => facts,
    listClients: async () => [{ text: 'canton', mayWrite: true }],
  }),
});
const { Inquiry } = await import('#ledgers/canton/export/inquiry.ts');
const { inquireInDatabases, inquireInSequencers } = await import('#ledgers/canton/export/live-history.ts');
const { BACKED_UP_AT, SET_NODE, useStatusFolder } = await import('#test/support/status-folder.ts');

const folder = useStatusFolder();

test('a writer counts although the position cannot be read, and under a name that the config lacks', async () => {
  facts = {};
  const inquiry = new Inquiry(buildContents(BACKED_UP_AT));
  await inquireInDatabases(await folder.load([SET_NODE]), 'former', inquiry);

  expect(inquiry).toMatchObject({ writers: ['canton'], doubts: [expect.stringContaining('could not be checked')] });
});

test.each([
  ['refuses', ONE, 0, [ONE]],
  ['may be too old to know', ONE, -1, []],
  ['of another synchronizer says nothing about', `other::${ONE.split('::')[1]}`, 0, []],
])('a sequencer without the member %s it', async (_, synchronizer, msAhead, refusedBy) => {
  facts = {
    common_node_id: buildRows({ identifier: 'sequencer', namespace: ONE.split('::')[1] ?? '' }),
    sequencer_synchronizer_configuration: buildRows({ physical_synchronizer_id: `${synchronizer}::38-0` }),
    seq_block_height: buildRows({ height: '1', latest_event_ts: `${BACKED_UP_AT.getTime() + msAhead}000` }),
    'seq_block_height.height': buildRows({ height: '1' }),
    sequencer_watermarks: buildRows(),
    'sequencer_members.status': buildRows({ member: `PAR::${UID}`, status: '2', registered_ts: '1' }),
  };
  const inquiry = new Inquiry(buildContents(BACKED_UP_AT));
  await inquireInSequencers(await folder.load([SET_NODE.replace('participant', 'sequencer')]), inquiry);

  expect(inquiry.refusedBy).toEqual(refusedBy);
});
