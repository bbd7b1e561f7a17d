import { describe } from '@jest/globals';
import { LIGHTNING_CHANGES, LightningSite } from '#test/support/lightning/changes.ts';
import { testChanges } from '#test/support/restore/changes/sweep.ts';

describe('for a Lightning node', () => testChanges(() => LightningSite.create(), LIGHTNING_CHANGES));
