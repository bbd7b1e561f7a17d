import { expect, test } from '@jest/globals';
import {
  getAnsweredDoubt,
  getCommandsState,
  isDueAgain,
  setAnsweredDoubt,
  setCommandsState,
  setDueAgain,
} from '../../../src/core/restore/step-states.ts';

/** As 0.4.0 stores them. */
const RELEASED = { 'ran start-a': 'yes', 'ran start-b': 'failed', 'redo stop-a': 'yes', 'confirmed down-a': '0123' };

test('the states of a run that an earlier release has left open are read', () => {
  const states = ['start-a', 'start-b', 'start-c'].map((step) => getCommandsState(RELEASED, step));
  expect(states).toEqual(['started', 'failed', 'not-run']);
  expect([isDueAgain(RELEASED, 'stop-a'), isDueAgain(RELEASED, 'stop-b')]).toEqual([true, false]);
  expect(getAnsweredDoubt(RELEASED, 'down-a')).toBe('0123');
});

test('the states are stored as that release reads them', () => {
  const notes = { 'ran start-c': 'yes', 'redo stop-b': 'yes' };
  setCommandsState(notes, 'start-a', 'started');
  setCommandsState(notes, 'start-b', 'failed');
  setCommandsState(notes, 'start-c', 'not-run');
  setDueAgain(notes, 'stop-a', true);
  setDueAgain(notes, 'stop-b', false);
  setAnsweredDoubt(notes, 'down-a', '0123');
  expect(notes).toEqual(RELEASED);
});
