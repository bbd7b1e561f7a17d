import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { getSilenceSeconds, predictRestart } from '#protocols/canton/orderer/restart.ts';
import { buildRestartNotes, parseRestartNotes, queryRestartState } from '#protocols/canton/orderer/state.ts';
import { queryRows, type Tables } from '#test/support/sets/row-facts.ts';

interface Recording {
  readonly outcome: 'starts' | 'silent' | 'hangs-at-start' | 'hangs-at-epoch-end';
  readonly silentSeconds?: number;
  readonly databases: { readonly sequencer: Tables; readonly orderer?: Tables };
}

const files = globSync(join(import.meta.dirname, '../../../fixtures/canton-orderer/*.json'));
const recordings = files.map((file): [string, Recording] => [basename(file), JSON.parse(readFileSync(file, 'utf8'))]);

/** By way of the notes, as a backup has them. */
const readState = async (tables: Tables) =>
  parseRestartNotes(buildRestartNotes(await queryRestartState(queryRows(() => tables))));

test.each(recordings)(
  'the rules predict what real Canton did from %s',
  async (_, { databases, outcome, silentSeconds }) => {
    const { orderer } = await readState(databases.orderer ?? databases.sequencer);
    const { sequencer } = await readState(databases.sequencer);
    if (orderer === undefined || sequencer === undefined) throw new Error('the recording has both states');

    const restart = predictRestart({ orderer, sequencer, hasPeer: false });
    const isAtEpochEnd = restart.kind === 'hangs' && restart.cause === 'topology-change-in-gap';
    const hang = isAtEpochEnd ? 'hangs-at-epoch-end' : 'hangs-at-start';
    expect(restart.kind === 'hangs' ? hang : restart.kind).toBe(outcome);

    // The measured silence includes the start.
    const predicted = restart.kind === 'silent' ? getSilenceSeconds(restart.missingBlocks) : undefined;
    if (predicted !== undefined && silentSeconds !== undefined) expect(silentSeconds).toBeLessThan(predicted + 30);
  },
);

test('each outcome was recorded', () => {
  const outcomes = new Set(recordings.map(([, { outcome }]) => outcome));
  expect([...outcomes].toSorted()).toEqual(['hangs-at-epoch-end', 'hangs-at-start', 'silent', 'starts']);
});

test('an orderer with other tables is not checked, and a sequencer without an orderer has nothing to check', async () => {
  expect(await readState({ ord_metadata_output_blocks: [{ block_number: '7' }] })).toEqual({
    unread: 'no schema has a table ord_epochs',
  });
  expect(await readState({ seq_block_height: [{ height: '7', latest_event_ts: '1' }] })).toEqual({});
  expect(parseRestartNotes({ 'restart.orderer': '{"outputBlock":"many"}', 'restart.sequencer': '{' })).toEqual({});
});
