import { expect, test } from '@jest/globals';
import { SHOWN_FAILURE } from '#core/restore/notes/loop.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { StepEvent } from '#features/restore/loop/loop.ts';
import { isOverruled } from '#features/restore/shared/confirmations.ts';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';

const World = await loadCantonWorld();

const after = (id: string, happen: () => unknown) => ({
  onStep: ({ type, step }: StepEvent) => type === 'ended' && step.id === id && happen(),
});

test('`--done clients-NODE` lasts while the run waits for the stop', async () => {
  await using world = await World.create({ isByHand: true });
  const connect = world.connect.bind(world);
  const agent = { text: 'exporter', mayWrite: false, ours: false };
  world.connect = () => ({ ...connect(), listClients: async () => [agent] });
  const waiting = { pending: { step: { id: 'stop-bank' } } };

  await expect(world.run()).rejects.toThrow('in use by exporter');
  expect(await world.run({ done: ['clients-bank'] })).toMatchObject(waiting);
  expect(await world.run()).toMatchObject(waiting);
});

test('a later command knows that a person has started the node outside its deployment', async () => {
  await using world = await World.create({ isSplit: true });
  const services = world.listServices();
  world.listServices = () => services;
  const byHand = { done: ['start-nodes-bank', 'start-bank'], skip: ['catch-up-bank'] };
  await world.run(byHand);
  world.doByHand('start-bank');
  const killed = after('start-bank', () => Promise.reject(new Error('killed')));
  await expect(world.run({ ...byHand, ...killed })).rejects.toThrow('killed');

  expect(await world.run()).toMatchObject({ status: 'RECOVERED' });
  expect(world.acts).toEqual(['stop-bank', 'restore', 'backup']);
});

test('a finding stays overruled, but another one does not', () => {
  const notes = createNotes();

  expect(isOverruled({ notes }, 'identity-bank', 'fresh')).toBe(false);
  expect(isOverruled({ notes, done: ['identity-bank'] }, 'identity-bank', 'fresh')).toBe(true);
  expect(isOverruled({ notes }, 'identity-bank', 'fresh')).toBe(true);
  expect(isOverruled({ notes }, 'identity-bank', 'third')).toBe(false);
});

test('a confirmation of a failed read does not overrule what the next read finds', () => {
  const run = { notes: createNotes(), done: ['orders-sync'] };
  run.notes.set(SHOWN_FAILURE, 'orders-sync', '0123');

  expect(isOverruled(run, 'orders-sync')).toBe(false);
  expect(isOverruled(run, 'orders-sync')).toBe(true);
});
