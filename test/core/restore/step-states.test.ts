import { expect, test } from '@jest/globals';
import { ANSWERED_DOUBT, COMMANDS_STATE, DUE_AGAIN } from '#core/restore/notes/loop.ts';
import { openNotes } from '#core/restore/notes/notes.ts';

/** As 0.4.0 stores them. */
const RELEASED = { 'ran start-a': 'yes', 'ran start-b': 'failed', 'redo stop-a': 'yes', 'confirmed down-a': '0123' };

test('the states of a run that an earlier release has left open are read', () => {
  const notes = openNotes({ notes: RELEASED });
  const states = ['start-a', 'start-b', 'start-c'].map((step) => notes.get(COMMANDS_STATE, step));
  expect(states).toEqual(['started', 'failed', undefined]);
  expect([notes.has(DUE_AGAIN, 'stop-a'), notes.has(DUE_AGAIN, 'stop-b')]).toEqual([true, false]);
  expect(notes.get(ANSWERED_DOUBT, 'down-a')).toBe('0123');
});

test('the states are stored as that release reads them', () => {
  const record = { notes: { 'ran start-c': 'yes', 'redo stop-b': 'yes' } };
  const notes = openNotes(record);
  notes.set(COMMANDS_STATE, 'start-a', 'started');
  notes.set(COMMANDS_STATE, 'start-b', 'failed');
  notes.delete(COMMANDS_STATE, 'start-c');
  notes.set(DUE_AGAIN, 'stop-a', true);
  notes.delete(DUE_AGAIN, 'stop-b');
  notes.set(ANSWERED_DOUBT, 'down-a', '0123');
  expect(record.notes).toEqual(RELEASED);
});
