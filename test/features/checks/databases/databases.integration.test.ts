import { describe, expect, test } from '@jest/globals';
import { checkPositionInvariants } from '#features/checks/databases/positions.ts';
import { splice } from '#protocols/canton/splice/splice.ts';

const PARTICIPANT = `PAR::p::1220${'0'.repeat(64)}`;
const known = (role: string, name: string, value: string, identity: string | null = null) => ({
  component: role,
  role,
  reading: {
    status: 'known' as const,
    role,
    identity,
    counters: [{ name, value, unit: 'offset' as const, source: 'x' }],
  },
});
const check = (ingested: string, end: string) =>
  checkPositionInvariants({ name: 'validator-1', protocol: splice }, [
    known('validator-app', 'ingested-offset', ingested),
    known('participant', 'ledger-end', end, PARTICIPANT),
  ]);

describe('the positions of a running node', () => {
  test('the health check fails a running node whose app database has events that its participant lacks', () => {
    const [finding, ...others] = check('26', '1');
    expect(others).toEqual([]);
    expect(finding?.alarm).toBe('ORDER_VIOLATED');
    expect(finding).toMatchObject({ level: 'fail', text: expect.stringContaining('25 ahead of participant') });
  });

  test('the health check passes a running node whose app database merely lags behind its participant', () => {
    expect(check('16', '99')).toMatchObject([{ level: 'ok', text: expect.stringContaining('16 ≤ participant 99') }]);
  });
});
