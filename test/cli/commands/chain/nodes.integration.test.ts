import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { type ChainCli, startChainCli } from '#test/support/chain/cli.ts';

let fixture: ChainCli;
let now: Date;
const json = async (...args: string[]) => (await fixture.cli(...args)).json();

interface Listed {
  readonly node: string;
  readonly enabled: boolean;
  readonly timesADay: number;
}

beforeEach(async () => {
  now = new Date('2026-11-01T07:00:00Z');
  fixture = await startChainCli(8, () => now);
});
afterEach(async () => fixture[Symbol.asyncDispose]());

describe('the chains of a configuration', () => {
  test('a chain’s backup schedule changed with `nodes set` overrides the one in the config', async () => {
    const { nodes } = (await json('nodes', 'list')) as { nodes: readonly Listed[] };
    expect(nodes).toMatchObject([{ node: 'consortium', version: 0, by: null, at: null }]);
    const { node, enabled, timesADay } = nodes[0] as Listed;
    const other = timesADay === 2 ? 3 : 2;
    const set = await json('nodes', 'set', node, enabled ? '--disable' : '--enable', '--times-a-day', String(other));
    expect(set).toMatchObject({ ok: true, code: enabled ? 'DISABLED' : 'ENABLED', timesADay: other, version: 1 });
    expect((await json('nodes', 'set', node, '--disable')).enabled).toBe(false);
    expect((await json('status')).chains).toMatchObject([{ enabled: false, everySeconds: 86_400 / other }]);
    expect(await json('serve', '--once')).toMatchObject({ code: 'SERVED', nodes: [] });
    expect(await json('nodes', 'set', node, '--enable')).toMatchObject({ code: 'ENABLED', by: expect.any(String) });
    // What was due before it was set is left alone.
    expect(await json('serve', '--once')).toMatchObject({ nodes: [] });
    now = new Date('2026-11-02T00:00:30Z');
    expect((await json('serve', '--once')).nodes).toMatchObject([{ node, slot: '2026-11-02T00:00:00Z' }]);
  });

  test.each([
    ['another'],
    ['consortium'],
    ['consortium', '--times-a-day', '5'],
    ['consortium', '--enable', '--disable'],
  ])('`nodes set %s %s %s` is refused with exit code 2, and changes no setting', async (...args) => {
    expect((await fixture.cli('nodes', 'set', ...args)).exit).toBe(2);
    expect((await json('nodes', 'list')).nodes).toMatchObject([{ version: 0 }]);
  });
});
