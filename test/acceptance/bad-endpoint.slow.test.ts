import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { EndpointFault } from '../../src/cli/demo/network/validator-endpoint.ts';
import { readVaultState, type VaultState } from '../support/cli/standing.ts';
import { type CliFixture, type ProgramResult, startCliFixture } from '../support/cli/world.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';

/** As the table of spec/ledgers/splice.md has them. */
const FAULTS: readonly (readonly [fault: EndpointFault, name: string])[] = [
  // The whole call has 30 s, in which the others are tried.
  ['stall', 'RequestTimedOut'],
  ['withheld', 'KeysNotGivenOut'],
  ['html', 'NotIdentities'],
  ['redirect', 'RedirectRefused'],
  ['huge', 'BodyTooLarge'],
  ['unauthorized', 'NotAnAdministrator'],
  ['forbidden', 'NotAnAdministrator'],
  ['not-found', 'IdentitiesNotServed'],
  ['server-error', 'ValidatorFailed'],
  ['truncated', 'HostUnreachable'],
];

const WRONG_AUTH: readonly (readonly [what: string, from: RegExp, to: string, name: string])[] = [
  ['a wrong secret', /\{ env: VALIDATOR_SECRET \}/, '{ env: WRONG_SECRET }', 'CredentialsRefused'],
  ['a wrong audience', /audience: .*/, 'audience: https://elsewhere.example.com', 'CredentialsRefused'],
  ['a token server that is down', /tokenUrl: .*/, 'tokenUrl: http://127.0.0.1:1/token', 'HostUnreachable'],
  ['the validator for a token server', /tokenUrl: .*/, 'tokenUrl: VALIDATOR/readyz', 'NotAToken'],
];

describeWithPostgres('a validator whose endpoint does not do what it should', () => {
  let world: CliFixture;
  let before: VaultState;
  beforeAll(async () => {
    world = await startCliFixture();
    expect(await world.run(['backup', '--slot', 'good'])).toMatchObject({ status: 0 });
    before = await readVaultState(world);
    expect(before).toMatchObject({ proof: '0 PROVEN', sets: [expect.any(String)] });
  });
  afterAll(() => world.stop());

  /** Starts a backup, and resolves once the endpoint has answered it with `fault`. */
  async function failing(fault: EndpointFault, slot: string, config = 'ledgerhold.yaml') {
    const { requestCount } = world.validator;
    world.validator.fail(fault);
    const said = world.run(['backup', '--slot', slot, '--config', config]);
    try {
      await pollUntilDefined(
        async () => world.validator.requestCount > requestCount || undefined,
        `a request for ${slot}`,
      );
    } finally {
      world.validator.fail(undefined);
    }
    return { said };
  }

  const outcome = ({ status, json: { ok, code, error } }: ProgramResult) => ({ status, ok, code, name: error?.name });
  const withoutIdentities = (name: string) => ({ status: 4, ok: false, code: 'SEALED_WITHOUT_IDENTITIES', name });

  /** The databases of these runs are sealed and proven, and the next run has the identities too. */
  async function expectDatabasesOf(runs: number): Promise<void> {
    const next = await world.run(['backup', '--slot', `after-${before.sets.length}`]);
    expect(next.json).toMatchObject({ ok: true, code: 'SEALED', identities: { state: 'held' } });
    const after = await readVaultState(world);
    expect(after.proof).toBe('0 PROVEN');
    expect(after.sets).toEqual([...before.sets, ...Array.from({ length: runs + 1 }, () => expect.any(String))]);
    before = after;
  }

  test('each fault costs a set its identities alone, and is named', async () => {
    const runs: Promise<ProgramResult>[] = [];
    for (const [fault] of FAULTS) {
      const { said } = await failing(fault, fault);
      runs.push(said);
      if (fault !== 'stall') await said;
    }
    const outcomes = (await Promise.all(runs)).map(outcome);
    expect(FAULTS.map(([fault], n) => [fault, outcomes[n]])).toEqual(
      FAULTS.map(([fault, name]) => [fault, withoutIdentities(name)]),
    );
    await expectDatabasesOf(FAULTS.length);
  });

  test('another participant’s identities are no reason to lose the databases', async () => {
    const registered = `protocol: splice\n    participant: ${world.network.who.id}`;
    const config = await world.config('registered.yaml', world.yaml.replace('protocol: splice', registered));
    const ofRegistered = await (await failing('foreign', 'registered', config)).said;
    const knownByDatabase = await (await failing('foreign', 'known-by-its-database')).said;
    for (const said of [ofRegistered, knownByDatabase])
      expect(outcome(said)).toEqual(withoutIdentities('ForeignParticipant'));
    await expectDatabasesOf(2);
  });

  test('wrong settings of the token server are named, before anything is asked of the validator', async () => {
    const { requestCount } = world.validator;
    for (const [what, from, to, name] of WRONG_AUTH) {
      const yaml = world.yaml.replace(from, to.replace('VALIDATOR', world.validator.url));
      const args = ['backup', '--slot', what.replaceAll(' ', '-'), '--config', await world.config('auth.yaml', yaml)];
      const said = await world.run(args, { WRONG_SECRET: 'sentinel-secret' });
      expect([what, outcome(said)]).toEqual([what, withoutIdentities(name)]);
      expect(said.stdout + said.stderr).not.toContain('sentinel-secret');
    }
    expect(world.validator.requestCount).toBe(requestCount);
    await expectDatabasesOf(WRONG_AUTH.length);
  });
});
