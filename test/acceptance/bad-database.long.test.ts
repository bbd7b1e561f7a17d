import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { type CliFixture, startCliFixture } from '../support/cli/fixture.ts';
import { expectFailure, expectNothingVisible, readVaultState, type VaultState } from '../support/cli/vault-state.ts';
import { installMockPgDump } from '../support/mock-pg-dump.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { onlyInLongRun } from '../support/seeds.ts';

const changed = (url: string, change: (url: URL) => void): string => {
  const parsed = new URL(url);
  change(parsed);
  return parsed.href;
};

describeWithPostgres('a database that cannot be dumped', () => {
  let fixture: CliFixture;
  let before: VaultState;
  beforeAll(async () => {
    fixture = await startCliFixture();
    expect(await fixture.run(['backup', '--slot', 'good'])).toMatchObject({ status: 0 });
    before = await readVaultState(fixture);
    expect(before).toMatchObject({ proof: '0 PROVEN', sets: [expect.any(String)] });
  });
  afterAll(() => fixture.stop());

  async function nextSucceeds(slot: string): Promise<void> {
    expect((await fixture.run(['backup', '--slot', slot])).json).toMatchObject({ ok: true, code: 'SEALED', fence: 2 });
    const after = await readVaultState(fixture);
    expect(after).toMatchObject({ proof: '0 PROVEN', sets: [...before.sets, expect.any(String)] });
    before = after;
  }

  type Row = [what: string, change: (url: URL) => void, status: number, name: string];
  test.each<Row>([
    ['a server that is down', (url) => Object.assign(url, { port: '1' }), 4, 'DatabaseUnavailable'],
    ['a wrong password', (url) => Object.assign(url, { password: 'sentinel-pw' }), 2, 'WrongPassword'],
    ...onlyInLongRun<Row>(
      ['an unknown host', (url) => Object.assign(url, { hostname: 'nowhere.invalid' }), 4, 'DatabaseUnavailable'],
      ['no password', (url) => Object.assign(url, { password: '' }), 2, 'WrongPassword'],
      ['an unknown user', (url) => Object.assign(url, { username: 'nobody' }), 2, 'WrongPassword'],
      ['a database that is not there', (url) => Object.assign(url, { pathname: '/nowhere' }), 2, 'NoSuchDatabase'],
      ['another program’s database', (url) => Object.assign(url, { pathname: '/postgres' }), 1, 'WrongDatabase'],
    ),
  ])('%s fails the backup with a named error, and the next backup succeeds', async (what, change, status, name) => {
    const slot = what.replaceAll(/[^a-z]+/g, '-');
    const env = { PARTICIPANT_DB_URL: changed(fixture.network.participantUrl, change) };
    const result = await fixture.run(['backup', '--slot', slot], env);
    expectFailure(result, status, name);
    expect(result.stdout + result.stderr).not.toContain('sentinel-pw');
    expectNothingVisible(before, await readVaultState(fixture));
    await nextSucceeds(slot);
  });

  test.each([
    // 300 kB of more than 1 MB.
    ['that is killed halfway', '"$REAL" "$@" | { head -c 300000; kill -KILL $$; }', 'PostgresToolFailed'],
    [
      'that fails at the end',
      '"$REAL" "$@"; echo "pg_dump: error: sentinel of a server" >&2; exit 1',
      'PostgresToolFailed',
    ],
    ...onlyInLongRun(['that exits 0 with truncated output', '"$REAL" "$@" | head -c 300000; exit 0', 'DumpCutShort']),
    ['that exits 0 without its last byte', '"$REAL" "$@" | head -c -1; exit 0', 'DumpCutShort'],
    [
      'that exits 0 with a gap in its output',
      '"$REAL" "$@" | { head -c 200000; head -c 4096 >/dev/null; cat; }; exit 0',
      'DumpCutShort',
    ],
    ['that exits 0 with no output', '"$REAL" "$@" >/dev/null; exit 0', 'DumpCutShort'],
    ['that exits 0 with unrelated output', 'echo "-- all is well"; exit 0', 'DumpCutShort'],
    ...onlyInLongRun(['that cannot be run', 'exec /nowhere/pg_dump', 'PostgresToolFailed']),
  ])(
    'a pg_dump %s fails the run with exit 4 and stores nothing, and the next run succeeds',
    async (what, script, name) => {
      const slot = what.replaceAll(' ', '-');
      await installMockPgDump(join(fixture.folder, slot), fixture.network.server.tools, script);
      const yaml = fixture.yaml.replace('{ env: PARTICIPANT_DB_URL }', `{ env: PARTICIPANT_DB_URL }, tools: ./${slot}`);
      const result = await fixture.run([
        'backup',
        '--slot',
        slot,
        '--config',
        await fixture.config('tools.yaml', yaml),
      ]);
      expectFailure(result, 4, name);
      const after = await readVaultState(fixture);
      expectNothingVisible(before, after);
      expect(after.files.filter((file) => file.includes(`runs/${slot}/`) && file.includes('participant.dump'))).toEqual(
        [],
      );
      await nextSucceeds(slot);
    },
  );
});
