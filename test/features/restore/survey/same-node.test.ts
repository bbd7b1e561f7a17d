import { expect, test } from '@jest/globals';
import type { SetNode } from '#config/nodes.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { isSameSetNode } from '#features/restore/survey/same-node.ts';
import type { Context } from '#features/shared/context.ts';

/** The identities are by role, which is also the component's name. */
const buildBackup = (identities: Record<string, string>) =>
  ({
    components: Object.keys(identities).map((role) => ({ component: role, role })),
    facts: Object.fromEntries(Object.entries(identities).map(([role, id]) => [`${role}.identity`, id])),
  }) as unknown as Manifest;

test.each([
  ['has lost a component', { participant: 'PAR::one' }, true],
  ['shares only one identity', { participant: 'PAR::one', mediator: 'MED::two' }, false],
])('whether a backup is of a node that %s', async (_, identities, isSame) => {
  const backup = buildBackup({ participant: 'PAR::one', mediator: 'MED::one' });

  expect(await isSameSetNode({} as Context, {} as SetNode, backup, buildBackup(identities))).toBe(isSame);
});
