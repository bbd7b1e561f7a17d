import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from '@jest/globals';
import { RecoverJson } from '#protocols/canton/splice/disaster/json.ts';
import type { ExampleApp } from '#test/support/emulators/example-app.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import { queryInstance } from '../../campaign/rds/instances.ts';
import { recoverByWorkflow } from '../../campaign/rds/workflow.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { expectBalancesOfScan } from '../campaign/checks.ts';
import { type Database, OPERATOR_USER, SCAN_URL, VALIDATOR_URL } from '../campaign/config.ts';
import type { Programs } from '../campaign/daemon.ts';
import { createDatabase, NODE } from '../campaign/deployment.ts';
import { toAppSettings, toRecovered } from '../campaign/onboard-again.ts';
import { backUpByWorkflow } from '../campaign/rds-site.ts';
import { type Recovered, selectSet } from '../campaign/restore.ts';
import { expectToSurvive } from '../campaign/rounds.ts';
import { backUpUnderPayments, onboardUsers, type Site } from '../campaign/site.ts';
import type { SuperValidator } from '../campaign/super-validator.ts';
import { Validator } from '../campaign/validator.ts';
import { readBalance } from '../campaign/wallet-api.ts';
import { createWorkplace, type NodeSettings, type Workplace } from '../campaign/workplace.ts';
import { KEY } from '../operator.ts';
import { voteOnPrice, voteOut, waitForPriceVote } from './governance.ts';
import { LAYOUT, OWN_INDEX, OWN_NAME, OWN_SCAN_URL, OWN_SV_API, type OwnNode } from './network.ts';

/** The fourth super validator, whose databases are dumped and also get RDS snapshots. */
export interface SuperValidatorSite extends Site {
  readonly example: ExampleApp;
  readonly dumps: Workplace;
}

/** A config may hold no password, so each address is in a variable that has its component's name. */
function openWorkplace(
  folder: string,
  node: Omit<NodeSettings, 'components'>,
  databases: readonly { readonly component: string; readonly role: string; readonly database: Database }[],
): Promise<Workplace> {
  const components: Record<string, object> = {};
  const env: NodeJS.ProcessEnv = {};
  for (const { component, role, database } of databases) {
    const { user, password, port, name } = database;
    const variable = component.replace('-', '_').toUpperCase();
    components[component] = { role, postgres: { url: { env: variable } } };
    env[variable] = `postgres://${user}:${encodeURIComponent(password)}@127.0.0.1:${port}/${name}`;
  }
  return createWorkplace(folder, { ...node, components }, env);
}

/** The node must be ready. */
export async function openSite(
  example: ExampleApp,
  witness: SuperValidator,
  node: OwnNode,
  folder: string,
): Promise<SuperValidatorSite> {
  const databases = [...LAYOUT].map(([name, placement]) => ({ ...placement, database: node.locate(name) }));
  const dumps = await openWorkplace(join(folder, 'dumps'), { protocol: 'splice-sv', url: OWN_SV_API }, databases);
  return {
    example,
    dumps,
    witness,
    validator: node.processes,
    connect: (instance) => example.connect(instance, instance === 'app' ? 'validator' : instance),
    backUp: (...options) => dumps.backUp(...options),
    ...(await onboardUsers()),
  };
}

async function dropDatabases({ example }: SuperValidatorSite): Promise<void> {
  for (const [name, { instance }] of LAYOUT)
    await queryInstance(example, instance, `DROP DATABASE ${name} WITH (FORCE)`, 'postgres');
}

/** The others commit a vote while the node is down. It must learn of that vote, and then cast one itself. */
async function expectToCatchUp(
  site: SuperValidatorSite,
  random: SeededRandom,
  name: string,
  recover: (backup: Backup) => Promise<Recovered>,
): Promise<void> {
  const backup = await backUpUnderPayments(site, random);
  let missed = 0;
  await expectToSurvive(site, backup, {
    name: `super validator from ${name}`,
    async destroy() {
      await dropDatabases(site);
      missed = await voteOnPrice(0);
      await waitForPriceVote(SCAN_URL, missed);
    },
    recover: () => recover(backup),
  });

  await waitForPriceVote(OWN_SCAN_URL, missed);
  await waitForPriceVote(SCAN_URL, await voteOnPrice(OWN_INDEX));
}

export const recoverFromDumps = (site: SuperValidatorSite, random: SeededRandom): Promise<void> =>
  expectToCatchUp(site, random, 'dumps', () => site.dumps.recover({ [`start-${NODE}`]: () => site.validator.start() }));

export function recoverFromSnapshots(site: SuperValidatorSite, random: SeededRandom): Promise<void> {
  const { example, validator } = site;
  const onRds = { ...site, backUp: (...options: readonly string[]) => backUpByWorkflow(example, options) };

  return expectToCatchUp(onRds, random, 'RDS snapshots', async (backup) => {
    const input = { node: NODE, ...selectSet(backup) };
    const steps: string[] = [];
    const { plan, result } = await recoverByWorkflow(example, input, async (step, report) => {
      steps.push(step);
      if (step === `start-${NODE}`) return validator.start();
      // The node is down, and no DAR or key is ever added.
      if (![`stop-${NODE}`, `additions-${NODE}`].includes(step))
        throw new Error(`the recovery waits at an unexpected step: ${JSON.stringify(report)}`);
    });
    const notices = [...(plan.notices ?? []), ...(result.notices ?? [])];
    return { steps, facts: [], wallets: result.wallets, notices, mayPayTwice: false };
  });
}

/** Follows "If no database can be restored" in docs/protocols/splice-sv.md, up to the new validator's start. */
async function createHeir(site: SuperValidatorSite, programs: Programs, stack: AsyncDisposableStack) {
  const { example, dumps } = site;
  const extracted = await dumps.run(['restore', '--node', NODE, '--only', 'identities', '--to', 'sv.json', ...KEY]);
  expect(extracted).toMatchObject({ exit: 0 });
  const extract = 'umask 077 && jq .identities.participant sv.json > participant.json';
  await promisify(execFile)('sh', ['-c', extract], { cwd: dumps.folder });

  const databases = {
    participant: await createDatabase(example, 'participant', stack),
    app: await createDatabase(example, 'app', stack, 'validator'),
  };
  const heir = await openWorkplace(join(dumps.folder, 'heir'), { protocol: 'splice', url: VALIDATOR_URL }, [
    { component: 'participant', role: 'participant', database: databases.participant },
    { component: 'validator-app', role: 'validator-app', database: databases.app },
  ]);
  const options = ['--from', '../participant.json', '--party-hint', OWN_NAME, '--to', 'identities.json', '--json'];
  const printed = await heir.run(['splice', 'recover', ...options]);
  expect(printed).toMatchObject({ exit: 0 });

  const advice = RecoverJson.parse(JSON.parse(printed.stdout));
  return { advice, validator: stack.use(new Validator(programs, heir.folder, databases, toAppSettings(advice))) };
}

/** The super validator is gone afterwards. */
export async function recoverCoins(
  site: SuperValidatorSite,
  random: SeededRandom,
  programs: Programs,
  stack: AsyncDisposableStack,
): Promise<void> {
  const coins = await readBalance(OPERATOR_USER);
  await expectToSurvive(site, await backUpUnderPayments(site, random), {
    name: 'coins of a super validator from its identities',
    destroy: () => dropDatabases(site).then(() => voteOut(OWN_NAME, [1, 2])),
    async recover() {
      const { advice, validator } = await createHeir(site, programs, stack);
      await validator.start();
      return toRecovered(advice);
    },
  });

  // Rewards may have added to them.
  expect(await readBalance(OPERATOR_USER)).toBeGreaterThanOrEqual(coins);
  await expectBalancesOfScan(site);
}
