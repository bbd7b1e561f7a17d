import { quoteShellArg, quoteShellPath } from '../shell-quote.ts';
import type { Command, DeploymentSteps } from './plan.ts';

/** How a node is deployed, from the config. */
export type Deployment =
  | {
      readonly compose: {
        /** The absolute path of the folder in which the node's `docker compose` commands run. */
        readonly dir: string;
        readonly postgresService: string;
        readonly start: string;
        readonly stop: string;
      };
    }
  | {
      readonly kubernetes: {
        readonly namespace: string;
        readonly deployments: readonly string[];
        readonly context?: string | undefined;
      };
    };

/** Facts about the running deployment, collected at planning time. */
interface DeploymentContext {
  /** Variables that the node's start script sets for `docker compose`. */
  readonly environment?: Readonly<Record<string, string>>;
  /** What runs the scheduled backups: a systemd service, our stack on AWS, or unknown. */
  readonly backups?: { readonly service: string } | 'aws' | undefined;
  /** Protocol-specific steps for a node with an unknown deployment. Default: generic steps for nodes with databases. */
  readonly steps?: Omit<DeploymentSteps, 'kind'> | undefined;
  /** The ledger's own steps around the start. */
  readonly aroundStart?: Readonly<Record<'before' | 'after', readonly Command[]>> | undefined;
}

/**
 * Builds the commands to run before and after a restore, in order. None changes the working directory. For an unknown
 * deployment they are shell comments with manual instructions.
 */
export function buildDeploymentSteps(
  deployment: Deployment | undefined,
  deploymentContext: DeploymentContext = {},
): DeploymentSteps {
  const { kind, stop, start } = buildNodeSteps(deployment, deploymentContext);
  const backups = buildBackupPauseSteps(deploymentContext.backups);
  const { before = [], after = [] } = deploymentContext.aroundStart ?? {};
  return { kind, stop: [backups.stop, ...stop], start: [...before, ...start, ...after, ...backups.start] };
}

function buildNodeSteps(
  deployment: Deployment | undefined,
  { environment, steps }: DeploymentContext,
): DeploymentSteps {
  if (deployment === undefined) return { ...unknownDeployment, ...steps };
  return 'compose' in deployment
    ? buildComposeSteps(deployment.compose, environment ?? {})
    : buildKubernetesSteps(deployment.kubernetes);
}

const STOP_WHY = 'a newer backup would make this plan outdated';

function buildBackupPauseSteps(backups: DeploymentContext['backups']): {
  readonly stop: Command;
  readonly start: Command[];
} {
  if (backups === 'aws') {
    return {
      stop: {
        run: '# disable the schedule of this node with the commands in docs/runbooks/schedule-silent.md',
        why: STOP_WHY,
      },
      start: [
        {
          run: '# if a database or the node has a new name or address, write it into the config, and run `npx cdk deploy --all`',
          why: 'the stack knows only the sources that it was deployed with; in a new Region, follow docs/region-lost.md instead',
        },
        { run: '# enable the schedule again', why: 'backups continue' },
      ],
    };
  }
  if (backups === undefined) {
    return {
      stop: { run: '# stop `ledgerhold serve`, wherever it runs', why: STOP_WHY },
      start: [{ run: '# start `ledgerhold serve` again', why: 'backups continue' }],
    };
  }
  const service = quoteShellArg(backups.service);
  return {
    stop: { run: `systemctl stop ${service}`, why: `stop \`ledgerhold serve\`: ${STOP_WHY}` },
    start: [{ run: `systemctl start ${service}`, why: 'start `ledgerhold serve` again: backups continue' }],
  };
}

/** Seconds to wait for PostgreSQL, as in Splice's healthcheck. */
const POSTGRES_WAIT_SECONDS = 60;

function buildComposeSteps(
  node: Extract<Deployment, { compose: unknown }>['compose'],
  environment: Readonly<Record<string, string>>,
): DeploymentSteps {
  const service = quoteShellArg(node.postgresService);
  const buildCommandInNodeDir = (shellCommand: string, purpose: string): Command => ({
    run: `(cd ${quoteShellPath(node.dir)} && ${shellCommand})`,
    why: purpose,
  });
  const set = Object.entries(environment).map(([name, value]) => `${name}=${quoteShellArg(value)} `);
  const compose = `${set.join('')}docker compose`;
  // Over TCP: while the image's entrypoint creates databases, PostgreSQL answers only on its socket.
  const readyCheck = `docker compose exec -T ${service} pg_isready -q -h 127.0.0.1 2> /dev/null`;
  const logs = `docker compose logs --tail 20 ${service}`;
  return {
    kind: 'compose',
    stop: [
      buildCommandInNodeDir(node.stop, 'stop the whole node, so that nothing writes'),
      buildCommandInNodeDir(
        `${compose} up -d ${service}`,
        'start only PostgreSQL; keep its volume, because the old databases stay in it under other names',
      ),
      buildCommandInNodeDir(
        `n=0; until ${readyCheck}; do n=$((n+1)); [ $n -lt ${POSTGRES_WAIT_SECONDS} ] || { ${logs}; exit 1; }; sleep 1; done`,
        'wait until it answers',
      ),
    ],
    start: [
      buildCommandInNodeDir(`${compose} down`, 'stop PostgreSQL, but keep its volume'),
      buildCommandInNodeDir(node.start, 'start the node with its usual arguments'),
    ],
  };
}

function buildKubernetesSteps(node: Extract<Deployment, { kubernetes: unknown }>['kubernetes']): DeploymentSteps {
  const context = node.context === undefined ? '' : ` --context ${quoteShellArg(node.context)}`;
  const kubectl = `kubectl${context} -n ${quoteShellArg(node.namespace)}`;
  const all = node.deployments.map((name) => quoteShellArg(`deployment/${name}`)).join(' ');
  // A pod's name is `<deployment>-<replica set>-<pod>`. If kubectl fails, that must not count as "no pods".
  const pods = quoteShellArg(`^pod/(${node.deployments.join('|')})-[a-z0-9]+-[a-z0-9]+$`);
  const gone = `pods=$(${kubectl} get pods -o name) && ! printf '%s\\n' "$pods" | grep -qE ${pods}`;
  return {
    kind: 'kubernetes',
    stop: [
      { run: `${kubectl} scale --replicas=0 ${all}`, why: 'stop the node, so that nothing writes' },
      { run: `until ${gone}; do sleep 1; done`, why: 'wait until its pods are gone; PostgreSQL keeps running' },
    ],
    start: [{ run: `${kubectl} scale --replicas=1 ${all}`, why: 'start the node' }],
  };
}

const unknownDeployment: DeploymentSteps = {
  kind: 'other',
  stop: [
    { run: '# stop the node', why: 'nothing may write to its databases; PostgreSQL keeps running' },
    { run: '# check that it has stopped', why: 'the network does not refuse a second copy of a running node' },
  ],
  start: [{ run: '# start the node', why: 'in the usual way' }],
};
