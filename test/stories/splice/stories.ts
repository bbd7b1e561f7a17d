import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createTokenProvider } from '#io/http/oauth.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import { RecoverJson } from '#protocols/canton/splice/disaster/json.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { recover } from '../../support/restore/recover.ts';
import type { SpliceDriver } from './driver.ts';
import { createOperator, KEY, type SpliceOperator } from './operator.ts';

/** The operator binds this user to a party of its own choice. */
const CAROL = 'auth0|carol';
const USERS = ['alice', 'bob', CAROL];
const APP_USER = 'ledger-api-user';

/** One validator lives through these in order. It must not have the users alice, bob and auth0|carol yet. */
export function defineStories(openDriver: (stack: AsyncDisposableStack) => Promise<SpliceDriver>): void {
  const stack = new AsyncDisposableStack();
  let driver: SpliceDriver;
  let operator: SpliceOperator;
  let balances: number[] | undefined;

  beforeAll(async () => {
    driver = await openDriver(stack);
    operator = await createOperator(driver, stack.use(await createTempFolder()).path);
  });
  afterAll(() => stack.disposeAsync());

  /** A wallet answers some time after its user has registered. */
  const callUntilAccepted = (user: string, path: string, body?: object) =>
    pollUntilDefined(
      async () => {
        const { status, text } = await operator.call(user, path, body);
        return status === 200 ? JSON.parse(text) : undefined;
      },
      `${path} for ${user}`,
      100,
    );
  const register = (user: string) => callUntilAccepted(user, 'v0/register', {});
  const readBalance = async (user: string) =>
    Number((await callUntilAccepted(user, 'v0/wallet/balance')).effective_unlocked_qty);
  const readBalances = () => Promise.all(USERS.map(readBalance));
  const isLockedOut = async (user: string) => (await operator.call(user, 'v0/wallet/balance')).status === 403;

  async function tap(user: string, amount: string): Promise<void> {
    const before = await readBalance(user);
    await callUntilAccepted(user, 'v0/wallet/tap', { amount });
    await pollUntilDefined(async () => (await readBalance(user)) > before || undefined, `the coins of ${user}`, 100);
  }

  async function planOnboarding() {
    const { json } = await operator.ledgerhold(['splice', 'recover', ...KEY, '--json']);
    const result = RecoverJson.parse(json());
    return { ...result, lines: result.steps.flatMap(({ lines }) => lines) };
  }

  function createAdminToken(): Promise<string> {
    const { url, audience } = driver;
    const http = createGuardedHttp(createOriginAllowlist([url]));
    return createTokenProvider({ unsafe: { user: APP_USER, audience } }, url, http, () => new Date())();
  }

  /** Runs a printed line as it is. */
  async function follow(line: string): Promise<void> {
    if (line.startsWith('ledgerhold '))
      expect(await operator.ledgerhold(splitShellWords(line).slice(1))).toMatchObject({ exit: 0 });
    else await operator.shell(`ADMIN_TOKEN=${await createAdminToken()}; ${line}`);
  }

  test('after the loss of its databases, a validator has the coins that were tapped before and after the backup', async () => {
    await register('alice');
    await tap('alice', '100');
    expect(await operator.ledgerhold(['backup'])).toMatchObject({ exit: 0 });
    await tap('alice', '20');
    const { party_id: bob } = await register('bob');
    await tap('bob', '3');
    const treasury = bob.replace('bob', 'treasury');
    await callUntilAccepted(APP_USER, 'v0/admin/users', {
      name: CAROL,
      party_id: treasury,
      createPartyIfMissing: true,
    });
    await tap(CAROL, '7');
    balances = await readBalances();

    await operator.loseDatabases();
    const { after, wallets } = await recover(operator.ledgerhold, KEY, { 'additions-validator-1': () => {} });
    expect(await operator.call('alice', 'readyz')).toMatchObject({ status: 200 });
    expect(wallets).toMatchObject([
      { user: CAROL, party: treasury, mayRegister: false },
      { user: 'bob', party: bob, mayRegister: true },
    ]);
    expect(after).toContainEqual(expect.stringMatching(/registering with their own token: bob\. .*\/v0\/register/));
    expect([await isLockedOut('bob'), await isLockedOut(CAROL)]).toEqual([true, true]);
    await register('bob');
    await follow(wallets[0]?.command ?? '');
    expect(await readBalances()).toEqual(balances);
  });

  test('from its identities alone, it has them too, although its first replacement was lost before any backup', async () => {
    if (balances === undefined) throw new Error('the first story made no backup, so the databases are not dropped');
    const readRestoreFile = async () =>
      (await readFile(join(driver.compose.dir, 'compose-restore-from-id.yaml'), 'utf8')).trimEnd();
    const original = await readRestoreFile();
    await operator.emptyDatabases();
    const first = await planOnboarding();
    expect(first.partiesToMigrate).toBeNull();
    for (const line of first.lines.slice(
      0,
      first.lines.findIndex((each) => each.startsWith('curl ')),
    ))
      await follow(line);

    await operator.emptyDatabases();
    const second = await planOnboarding();
    expect(second.walletUsers).toEqual(expect.arrayContaining(USERS));
    expect(second.walletUsers).not.toContain('administrator');
    for (const line of second.lines) await follow(line);
    expect(existsSync(second.file)).toBe(false);
    expect(await readRestoreFile()).toBe(original);
    expect(await readBalances()).toEqual(balances);
  });
}
