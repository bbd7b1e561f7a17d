import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { protocols } from '#protocols/registry.ts';

const PAGE = readFileSync(join(import.meta.dirname, '../../spec/formats/vault-v1.md'), 'utf8');
const rows = PAGE.split('\n').filter((line) => line.startsWith('| `'));
const namesIn = (cell = ''): string[] => [...cell.matchAll(/`([^`]+)`/g)].flatMap(([, name]) => name ?? []);

test.each(protocols.map((protocol) => [protocol.name, protocol] as const))(
  'the vault format spec matches the code on what is backed up, in what order and with what checks, for %s',
  (name, { roles, order, laws }) => {
    const [, , own = '', ordered = ''] = rows.find((row) => row.startsWith(`| \`${name}\` | `))?.split('|') ?? [];
    expect(namesIn(own).toSorted()).toEqual(Object.keys(roles).toSorted());
    const required = [...own.matchAll(/\*\*`([^`]+)`\*\*/g)].map(([, role]) => role);
    expect(required.toSorted()).toEqual(
      Object.keys(roles)
        .filter((role) => roles[role]?.required === true)
        .toSorted(),
    );
    const steps = ordered.split('→').map(namesIn);
    const pairs = steps
      .slice(1)
      .flatMap((after, n) => (steps[n] ?? []).flatMap((one) => after.map((other) => [one, other])));
    expect(pairs.toSorted()).toEqual(order.map((pair) => [...pair]).toSorted());
    const cells = rows.map((row) => row.split('|').map(namesIn));
    const ofLaws = cells.filter(([, , of, , upper]) => of?.[0] === name && upper?.length === 2);
    expect(ofLaws.map(([, id, , lower, upper]) => [id, lower, upper])).toEqual(
      laws.map(({ id, lower, upper }) => [[id], [lower.counter, lower.role], [upper.counter, upper.role]]),
    );
  },
);
