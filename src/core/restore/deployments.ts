import { quoteShellArg, quoteShellPath } from '../text/shell-quote.ts';
import { type ComposeProject, formatCompose, isStartedDirectly } from './compose-call.ts';
import type { Command } from './plan.ts';
import { FIELD_MANAGER, getBlockKey } from './start-block.ts';
import { formatWorkload, groupWorkloads, STATEFUL_SET_PREFIX, type WorkloadScope } from './workloads.ts';

interface StartAndStop {
  readonly start: string;
  readonly stop: string;
}

export interface SystemdUnits {
  readonly units: readonly string[];
  readonly postgres?: string | undefined;
  readonly user?: boolean | undefined;
  readonly sudo?: boolean | undefined;
  /** Has a file `UNIT.hold` from each unit's stop to its start. The unit asserts that there is none. */
  readonly holdDir?: string | undefined;
}

interface Deployments {
  readonly namespace: string;
  readonly deployments: readonly string[];
  /** Default: their names decide. */
  readonly apps?: readonly string[] | undefined;
  /** The operator declares that no GitOps controller resets their replicas. */
  readonly replicasIgnored?: boolean | undefined;
}

export interface KubernetesWorkloads extends Deployments {
  readonly context?: string | undefined;
  readonly postgres?: readonly string[] | undefined;
}

export interface EksWorkloads extends Deployments {
  readonly cluster: string;
  /** These three locate the function that calls the cluster. */
  readonly network: string;
  readonly node: string;
  readonly region?: string | undefined;
}

export type ClusterWorkloads = KubernetesWorkloads | EksWorkloads;

export interface EcsServices {
  readonly cluster: string;
  readonly services: readonly string[];
  readonly apps?: readonly string[] | undefined;
  readonly region?: string | undefined;
}

/** How a node is deployed, from the config. Exactly one field is set, and each `dir` is absolute. */
export interface Deployment {
  readonly compose?: ComposeProject;
  readonly kubernetes?: KubernetesWorkloads;
  readonly eks?: EksWorkloads;
  readonly ecs?: EcsServices;
  readonly systemd?: SystemdUnits;
  readonly commands?: StartAndStop & { readonly dir: string; readonly postgres?: StartAndStop | undefined };
}

type Variables = Readonly<Record<string, string>>;

/** The shell commands that stop and start something, in order. None changes the working directory. */
export interface ServiceControl {
  readonly stop: readonly Command[];
  readonly start: readonly Command[];
}

export interface NodeControl extends ServiceControl {
  /** Starting a node that runs makes no second copy of it. */
  readonly isRepeatable: boolean;
  /** `start` in two parts, if the names of the services tell Canton's own nodes from their apps. */
  readonly split?: { readonly nodes: readonly Command[]; readonly apps: readonly Command[] } | undefined;
  /** The node's PostgreSQL, if the config names it. `stop` of the node leaves it running. */
  readonly postgres?: ServiceControl | undefined;
}

/** `composeEnvironment`: what `docker compose` needs to start only PostgreSQL. Undefined for a node without databases. */
export function buildNodeControl(
  { compose, kubernetes, eks, ecs, systemd, commands }: Deployment,
  composeEnvironment?: Variables,
): NodeControl | undefined {
  if (compose !== undefined) return buildComposeControl(compose, composeEnvironment);
  if (kubernetes !== undefined) return buildKubernetesControl(kubernetes);
  if (eks !== undefined) return buildEksControl(eks);
  if (ecs !== undefined) return buildEcsControl(ecs);
  return systemd === undefined ? commands && buildCommandControl(commands) : buildSystemdControl(systemd);
}

/** Seconds to wait for PostgreSQL, as in Splice's healthcheck. */
const POSTGRES_WAIT_SECONDS = 60;

function buildComposeControl(node: ComposeProject, environment: Variables | undefined): NodeControl {
  const service = quoteShellArg(node.postgresService);
  const buildCommandInNodeDir = (shellCommand: string, purpose: string): Command => ({
    run: `(cd ${quoteShellPath(node.dir)} && ${shellCommand})`,
    why: purpose,
  });
  const stop = buildCommandInNodeDir(node.stop, 'stop the whole node, so that nothing writes');
  const start = buildCommandInNodeDir(node.start, 'start the node with its usual arguments');
  if (environment === undefined) return { stop: [stop], start: [start], isRepeatable: true };
  // Over TCP: while the image's entrypoint creates databases, PostgreSQL answers only on its socket.
  const readyCheck = `${formatCompose(node, `exec -T ${service} pg_isready -q -h 127.0.0.1`)} 2> /dev/null`;
  const logs = formatCompose(node, `logs --tail 20 ${service}`);
  const down = buildCommandInNodeDir(formatCompose(node, 'down', environment), 'stop PostgreSQL, but keep its volume');
  return {
    isRepeatable: true,
    stop: [
      stop,
      buildCommandInNodeDir(
        formatCompose(node, `up -d ${service}`, environment),
        'start only PostgreSQL; keep its volume, because the old databases stay in it under other names',
      ),
      buildCommandInNodeDir(
        `n=0; until ${readyCheck}; do n=$((n+1)); [ $n -lt ${POSTGRES_WAIT_SECONDS} ] || { ${logs}; exit 1; }; sleep 1; done`,
        'wait until it answers',
      ),
    ],
    // A script may give PostgreSQL other settings than we have.
    start: isStartedDirectly(node) ? [start] : [down, start],
  };
}

export const formatKubectl = ({ context, namespace }: Pick<KubernetesWorkloads, 'context' | 'namespace'>): string =>
  `kubectl${context === undefined ? '' : ` --context ${quoteShellArg(context)}`} -n ${quoteShellArg(namespace)}`;

/** Prints each pod that has not ended, after its owner. An evicted pod stays listed, as `Failed`. */
const LIST_PODS = `get pods '--field-selector=status.phase!=Failed,status.phase!=Succeeded' -o 'jsonpath={range .items[*]}{.metadata.ownerReferences[*].kind}/{.metadata.ownerReferences[*].name} {.metadata.name}{"\\n"}{end}'`;

/** Ten times the default grace period. The pod of a lost machine never ends by itself. */
export const POD_WAIT_SECONDS = 300;

/** A symbol, so that the call is neither written to a plan nor read from one. */
export const DEPLOYMENT_CALL = Symbol('deployment call');

export interface EcsCall {
  readonly verb: 'stop' | 'start';
  readonly service: string;
  readonly ecs: EcsServices;
}

export interface ClusterCall {
  readonly verb: 'stop' | 'await-stop' | 'start';
  readonly names: readonly string[];
  readonly workloads: ClusterWorkloads;
}

/** A recovery makes the call. `run` is the equivalent for a person. */
export interface CalledCommand extends Command {
  readonly [DEPLOYMENT_CALL]: EcsCall | ClusterCall;
}

export const isCalledCommand = (command: Command): command is CalledCommand => DEPLOYMENT_CALL in command;

export const isClusterApp = ({ apps }: Deployments, name: string): boolean =>
  apps?.includes(name) ?? isAppService(name);

/** All Deployments of a node, its apps last. */
export function toWorkloadScope(node: Deployments): WorkloadScope {
  const names = [...new Set([...node.deployments, ...(node.apps ?? [])])];
  const { nodes = [], apps = [] } = Object.groupBy(names, (name) => (isClusterApp(node, name) ? 'apps' : 'nodes'));
  return { namespace: node.namespace, deployments: [...nodes, ...apps] };
}

const formatScale = (kubectl: string, names: readonly string[], replicas: number): string =>
  `${kubectl} scale --replicas=${replicas} ${names.map((name) => quoteShellArg(formatWorkload(name))).join(' ')}`;

function buildPodWait(kubectl: string, workloads: readonly string[]): Command {
  // A ReplicaSet has the name of its Deployment, and a hash.
  const owners = groupWorkloads(workloads).map(({ kind, names }) =>
    kind === 'deployment' ? `^ReplicaSet/(${names.join('|')})-[a-z0-9]+ ` : `^StatefulSet/(${names.join('|')}) `,
  );
  // If kubectl fails, that must not count as "no pods".
  const gone = `pods=$(${kubectl} ${LIST_PODS}) && ! pods=$(printf '%s\\n' "$pods" | grep -E ${quoteShellArg(owners.join('|'))})`;
  const limit = `n=$((n+1)); [ $n -lt ${POD_WAIT_SECONDS} ] || { echo "not gone: $pods" >&2; exit 1; }`;
  return { run: `(n=0; until ${gone}; do ${limit}; sleep 1; done)`, why: 'wait until its pods are gone' };
}

/** `describe` gives a person's commands for the stop and the start of some Deployments. */
function controlWorkloads(
  workloads: ClusterWorkloads,
  describe: (names: readonly string[], what: string) => Record<'stop' | 'start', Command>,
): NodeControl {
  const control = (names: readonly string[], what: string): ServiceControl => {
    const withCall = (command: Command, verb: ClusterCall['verb']): CalledCommand => ({
      ...command,
      [DEPLOYMENT_CALL]: { verb, names, workloads },
    });
    const { stop, start } = describe(names, what);
    const wait = buildPodWait(formatKubectl(workloads), names);
    return { stop: [withCall(stop, 'stop'), withCall(wait, 'await-stop')], start: [withCall(start, 'start')] };
  };
  return controlServices(toWorkloadScope(workloads).deployments, control, (name) => isClusterApp(workloads, name));
}

function buildKubernetesControl(node: KubernetesWorkloads): NodeControl {
  const kubectl = formatKubectl(node);
  const describe = (names: readonly string[], what: string) => ({
    stop: { run: formatScale(kubectl, names, 0), why: `stop ${what}` },
    start: { run: formatScale(kubectl, names, 1), why: `start ${what}` },
  });
  const control = controlWorkloads(node, describe);
  if (node.postgres === undefined) return control;

  const servers = node.postgres.map((name) => `${STATEFUL_SET_PREFIX}${name}`);
  const { stop, start } = describe(servers, 'PostgreSQL');
  return {
    ...control,
    postgres: { stop: [stop, buildPodWait(kubectl, servers)], start: [start] },
  };
}

/** The command with which a person sets or lifts start blocks. */
export function formatBlockCommand(node: ClusterWorkloads, verb: 'set' | 'lift', names: readonly string[]): string {
  const changes = names.map((name) => quoteShellArg(`${getBlockKey(name)}${verb === 'set' ? '=1' : '-'}`));
  // Flux would remove an annotation that has kubectl's own field manager.
  const options = verb === 'set' ? ` --overwrite --field-manager=${FIELD_MANAGER}` : '';
  return `${formatKubectl(node)} annotate namespace ${quoteShellArg(node.namespace)}${options} ${changes.join(' ')}`;
}

function buildEksControl(eks: EksWorkloads): NodeControl {
  const kubectl = formatKubectl(eks);
  const where = `with a kubectl for the cluster ${eks.cluster}`;
  return controlWorkloads(eks, (names, what) => {
    const scaleTo = (replicas: number): string => formatScale(kubectl, names, replicas);
    // Without the scaling to 0, a ReplicaSet whose pods were refused waits for minutes before its next try.
    const start = [scaleTo(0), formatBlockCommand(eks, 'lift', names), 'sleep 2', scaleTo(1)];
    return {
      stop: {
        run: `${formatBlockCommand(eks, 'set', names)} && ${scaleTo(0)}`,
        why: `block and stop ${what}, ${where}; if the cluster lacks the start block’s manifest, suspend Argo CD or Flux first`,
      },
      start: {
        run: start.join(' && '),
        why: `lift the block, and start ${what}, ${where}; if a Deployment had more than 1 replica, scale it to that number instead`,
      },
    };
  });
}

/** The tag in which a stopped ECS service keeps what its start must put back. */
export const ECS_STOP_TAG = 'ledgerhold:before-recovery';

export const listEcsServices = ({ services, apps = [] }: EcsServices): string[] => [...new Set([...services, ...apps])];

export const isEcsApp = ({ apps }: EcsServices, service: string): boolean =>
  apps?.includes(service) ?? isAppService(service);

function buildEcsControl(ecs: EcsServices): NodeControl {
  const region = ecs.region === undefined ? '' : ` --region ${ecs.region}`;
  const update = `aws ecs update-service${region} --cluster ${ecs.cluster}`;
  const stop = (service: string): CalledCommand => ({
    run: `${update} --service ${service} --desired-count 0`,
    why: `stop ${service}; suspend its autoscaling first, and wait until its tasks have stopped`,
    [DEPLOYMENT_CALL]: { verb: 'stop', service, ecs },
  });
  const start = (service: string): CalledCommand => ({
    run: `${update} --service ${service} --desired-count 1`,
    why: `start ${service}, with its earlier number of tasks if it had more; then resume its autoscaling`,
    [DEPLOYMENT_CALL]: { verb: 'start', service, ecs },
  });
  return controlServices(
    listEcsServices(ecs),
    (names) => ({ stop: names.toReversed().map(stop), start: names.map(start) }),
    (name) => isEcsApp(ecs, name),
  );
}

export const formatSystemctl = ({ user, sudo }: Pick<SystemdUnits, 'user' | 'sudo'>): string =>
  user === true ? 'systemctl --user' : `${sudo === true ? 'sudo -n ' : ''}systemctl`;

/** With sudo, one call for each unit, so that sudoers can name them exactly. */
export const formatUnitCommand = (node: SystemdUnits, verb: 'start' | 'stop', units: readonly string[]): string =>
  (node.sudo === true ? units.map((unit) => [unit]) : [units])
    .map((names) => `${formatSystemctl(node)} ${verb} ${names.map(quoteShellArg).join(' ')}`)
    .join(' && ');

export const toUnitName = (name: string): string =>
  /\.(?:service|socket|target|timer|path|mount)$/.test(name) ? name : `${name}.service`;

function buildSystemdControl(node: SystemdUnits): NodeControl {
  const { units, postgres, holdDir } = node;
  const control = (names: readonly string[], what: string): ServiceControl => ({
    stop: [{ run: formatUnitCommand(node, 'stop', names.toReversed()), why: `stop ${what}` }],
    start: [{ run: formatUnitCommand(node, 'start', names), why: `start ${what}` }],
  });
  const controlAndHold = (names: readonly string[], what: string): ServiceControl => {
    const { stop, start } = control(names, what);
    const files = names.map((name) => quoteShellPath(`${holdDir}/${toUnitName(name)}.hold`)).join(' ');
    return {
      stop: [{ run: `touch ${files}`, why: `hold ${what} down, also across a reboot` }, ...stop],
      start: [{ run: `rm -f ${files}`, why: `let ${what} start` }, ...start],
    };
  };
  return {
    ...controlServices(units, holdDir === undefined ? control : controlAndHold),
    postgres: postgres === undefined ? undefined : control([postgres], 'PostgreSQL'),
  };
}

function buildCommandControl({ dir, postgres, ...node }: NonNullable<Deployment['commands']>): NodeControl {
  const control = ({ start, stop }: StartAndStop, what: string): ServiceControl => {
    // Not `&&`, which would cover only the first command of a list.
    const inDir = (command: string) =>
      `(cd ${quoteShellPath(dir)} || exit; ${command.trim()}${/[#\n]/.test(command) ? '\n' : ''})`;
    return { stop: [{ run: inDir(stop), why: `stop ${what}` }], start: [{ run: inDir(start), why: `start ${what}` }] };
  };
  return { ...control(node, 'the node'), isRepeatable: false, postgres: postgres && control(postgres, 'PostgreSQL') };
}

const CANTON_SERVICE = /participant|sequencer|mediator|cometbft/;
const APP_SERVICE = /\b(?:app|pqs|query|ui|web)\b/;

export const isAppService = (name: string): boolean => !CANTON_SERVICE.test(name) || APP_SERVICE.test(name);

function controlServices(
  names: readonly string[],
  control: (names: readonly string[], what: string) => ServiceControl,
  isApp: (name: string) => boolean = isAppService,
): NodeControl {
  const { nodes, apps } = Object.groupBy(names, (name) => (isApp(name) ? 'apps' : 'nodes'));
  const split = nodes &&
    apps && { nodes: control(nodes, 'the node without its apps').start, apps: control(apps, 'its apps').start };
  return { ...control(names, 'the node'), isRepeatable: true, split };
}
