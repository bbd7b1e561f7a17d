import { expect, test } from '@jest/globals';
import { BACKUP_KINDS } from '#core/kinds/kinds.ts';
import { JANITORS } from '#features/shared/inventory/janitors.ts';

test('each kind of backup that a janitor expires has one', () => {
  expect(new Set(JANITORS.keys())).toEqual(new Set(BACKUP_KINDS.filter(({ keptBy }) => keptBy === 'janitor')));
});
