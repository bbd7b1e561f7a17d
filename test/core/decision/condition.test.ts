import { expect, test } from '@jest/globals';
import { assessBackup, hasOpenLoss, type Observations } from '#core/decision/condition.ts';
import { type Damage, type Evidence, NO_EVIDENCE } from '#core/evidence/record.ts';
import type { Manifest } from '#core/sets/manifest.ts';

const components = ['app', 'db'].map((component) => ({ component, artifacts: [{ key: `${component}.bin`, size: 5 }] }));
const manifest = { seq: 1, facts: {}, components } as unknown as Manifest;

const toSizes = (changes = {}) => new Map(Object.entries({ 'app.bin': 5, 'db.bin': 5, ...changes }));
const assess = (seen: Partial<Observations>, backup = manifest) =>
  assessBackup(backup, {
    role: 'first',
    evidence: NO_EVIDENCE,
    sizes: toSizes(),
    archived: new Set(),
    outside: new Map(),
    ...seen,
  });
const recorded = (file: string, more = {}): { evidence: Evidence } => ({
  evidence: { ...NO_EVIDENCE, damage: [{ vault: 'first', seq: 1, file, text: 'changed', ...more } as Damage] },
});
const outside = (level: 'violation' | 'unknown') => ({ outside: new Map([['db.bin', { level, text: 'why' }]]) });

const ANSWERS = {
  whole: { exists: true, isWhole: true },
  cold: { exists: true, isWhole: true },
  'not-checked': { exists: { notChecked: 'why' }, isWhole: { notChecked: 'why' } },
  damaged: { exists: true, isWhole: false },
  missing: { exists: false, isWhole: false },
};

test.each<[string, keyof typeof ANSWERS, Partial<Observations>, string[]]>([
  ['no fault', 'whole', {}, []],
  ['a truncated file', 'missing', { sizes: toSizes({ 'db.bin': 4 }) }, ['FILE_MISSING']],
  ['a missing chunk', 'missing', { chunks: new Map([['db.bin', [{ key: 'chunk', size: 1 }]]]) }, ['FILE_MISSING']],
  ['a damaged list of chunks', 'damaged', { chunks: new Map([['db.bin', 'damaged']]) }, ['FILE_CHANGED']],
  ['recorded damage', 'damaged', recorded('db.bin'), ['FILE_CHANGED']],
  ['damage in the other vault', 'whole', recorded('db.bin', { vault: 'second' }), []],
  ['damage in another backup', 'whole', recorded('receipt', { seq: 2 }), []],
  ['recorded damage that a new read refutes', 'whole', { ...recorded('db.bin'), damagedNow: [] }, []],
  ['a snapshot that is gone', 'missing', outside('violation'), ['DATA_MISSING']],
  ['a snapshot that was not looked up', 'not-checked', outside('unknown'), []],
  ['a file in an archive class', 'cold', { archived: new Set(['db.bin']) }, []],
])('with %s, a component and its backup are %s, and the other component is whole', (_, condition, seen, codes) => {
  const answers = { condition, ...ANSWERS[condition] };
  const defects = codes.map((code) => ({ code, component: 'db' }));

  expect(assess(seen)).toMatchObject({ ...answers, defects, components: [{ condition: 'whole' }, answers] });
});

test('a damaged receipt damages the backup, but no component', () => {
  expect(assess({ damagedNow: ['db.bin', 'receipt'] }).defects).toHaveLength(2);
  expect(assess(recorded('receipt'))).toMatchObject({
    condition: 'damaged',
    hasFailedTest: true,
    defects: [{ code: 'FILE_CHANGED', about: 'receipt' }],
    components: [{ condition: 'whole' }, { condition: 'whole' }],
  });
});

test('what is missing comes first, and a loss is open until all of it is accepted', () => {
  const answers = assess({ ...recorded('app.bin'), ...outside('violation') });
  const accept = (count: number) => answers.defects.map((each, index) => ({ ...each, isAccepted: index < count }));

  expect(answers.defects.map(({ code }) => code)).toEqual(['DATA_MISSING', 'FILE_CHANGED']);
  expect([1, 2].map((count) => hasOpenLoss({ ...answers, defects: accept(count) }))).toEqual([true, false]);
});

test('damage in pgBackRest’s repository counts in both vaults, and reading the vault’s files does not end it', () => {
  const reference = { stanza: 'main', repo: 1, label: '1F', data: '/data', database: 'db', user: 'node', bytes: 1 };
  const physical = { ...manifest, facts: { 'db.pgbackrest': JSON.stringify(reference) } };
  const id = 'pgbackrest:main:repo1/1F';

  for (const seen of [{ role: 'second' }, { damagedNow: [] }] as const)
    expect(assess({ ...recorded(id), ...seen }, physical).defects).toEqual([
      { code: 'DATA_DAMAGED', about: id, component: 'db' },
    ]);
  expect(assess({ ...recorded('db.bin'), damagedNow: [] }, physical).defects).toEqual([]);
});

test('whether a key opens a backup is not checked until one was tried', () => {
  const keys = [{ seq: 1, opened: false }] as Evidence['keys'];
  expect(assess({})).toMatchObject({ opens: { notChecked: 'no key was tried on it' }, hasFailedTest: false });
  expect(assess({ evidence: { ...NO_EVIDENCE, keys } }).opens).toBe(false);
});
