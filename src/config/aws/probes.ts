import { ENVIRONMENT_LIMIT } from '#core/aws/capture-environment.ts';
import type { ProbedDatabase, ProbedNode } from '#core/aws/probe.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { ProbePlacement } from '#protocols/schema/node-fields.ts';
import { findRecordTimeColumn } from '#protocols/schema/resumes.ts';
import type { ComponentConfig, SetNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import type { PathProblem } from '../yaml/source-map.ts';

/** What a stack needs to deploy a node's probe. Never has a secret. */
export interface ProbeDeployment {
  readonly placement: ProbePlacement;
  readonly probed: ProbedNode;
  /** The node's registered identity, with which backups compare that in its database. */
  readonly identity: string | undefined;
  /** Nobody has asked for it, and the construct has checked its routes. */
  readonly isAutomatic?: boolean;
}

const listRdsComponents = ({ components }: SetNode): [string, ComponentConfig][] =>
  Object.entries(components).filter(([, { rds, rdsCluster }]) => (rds ?? rdsCluster) !== undefined);

/** Whether a node has RDS databases that no backup looks into. */
export const lacksProbe = (node: SetNode): boolean => node.probe === undefined && listRdsComponents(node).length > 0;

export const hasRequestedProbe = ({ probe }: SetNode): boolean => probe !== undefined && probe.automatic !== true;

export const describeMissingProbe = (nodes: string): { readonly message: string; readonly remedy: string } => ({
  message: `without \`probe\`, backups of ${nodes} do not detect an emptied database, a changed identity or a stalled node, and a recovery outside the VPC cannot check positions or clients`,
  remedy: 'Set `probe` on the node, and deploy: see docs/aws/set-up.md.',
});

/**
 * The role by whose tables a component's database is found. Undefined if the server has another component of that role,
 * because one of them would be mistaken for the other once that has lost its data.
 */
export function findSearchedRole(node: SetNode, component: string): string | undefined {
  const all = listRdsComponents(node).map(([name, { role = name, rds, rdsCluster }]) => ({
    name,
    role,
    server: `${rds} ${rdsCluster}`,
  }));
  const own = all.find(({ name }) => name === component);
  const alike = all.filter(({ role, server }) => role === own?.role && server === own.server);
  return alike.length === 1 ? own?.role : undefined;
}

/** Undefined if the node has no `probe`. */
export function planProbe(network: string, node: SetNode): ProbeDeployment | undefined {
  if (node.probe === undefined) return undefined;
  const { subnets, securityGroups, automatic } = node.probe;
  const databases = listRdsComponents(node).flatMap(([name, component]): ProbedDatabase[] => {
    const login = toProbedDatabase(name, component);
    if (login === undefined) return [];

    const database = { ...login, recordTime: findRecordTimeColumn(component) };
    if (database.databaseName !== undefined) return [database];

    const findDatabase = component.positions?.findDatabase === true || undefined;
    return [{ ...database, findDatabase, role: findSearchedRole(node, name) }];
  });
  const { identities } = node as { readonly identities?: { readonly url?: string } };
  return {
    placement: { subnets, securityGroups },
    isAutomatic: automatic === true,
    probed: { network, node: node.name, protocol: node.protocol, databases, appUrl: identities?.url },
    identity: getSetLedger(node.protocol).getIdentity?.(node),
  };
}

/** Undefined unless a Lambda or a task can read the credentials. */
export function toProbedDatabase(
  component: string,
  { rds, rdsCluster = '', positions }: ComponentConfig,
): ProbedDatabase | undefined {
  if (positions === undefined) return undefined;
  const { url, password, databaseName } = positions;
  const secrets = [url, password].filter((each) => typeof each === 'object');
  const hasSecrets = secrets.length > 0 && secrets.every(({ secretsManager }) => secretsManager?.startsWith('arn:'));
  // The probe's permission names the user, so the address cannot be a secret.
  const rdsIam = typeof url === 'string' ? password?.rdsIam : undefined;
  if (!hasSecrets && rdsIam === undefined) return undefined;
  return {
    component,
    kind: rds === undefined ? 'cluster' : 'instance',
    id: rds ?? rdsCluster,
    login: typeof url === 'string' ? url : (url.secretsManager ?? ''),
    passwordSecret: password?.secretsManager,
    rdsIam,
    databaseName,
  };
}

export const describeMissingCredentials = (reader: 'probe' | 'archive'): string =>
  `the ${reader} needs credentials in Secrets Manager: set \`positions: { url: { secretsManager: ARN }, databaseName }\` (in the construct, \`positions: { secret, databaseName }\`), or an address with \`password: { rdsIam: true }\``;

/** The names of the probe's variables, and the path of its certificates. */
const OTHER_ENVIRONMENT_BYTES = 100;

/** Why a requested probe could never work. */
export function* findProbeProblems({ network, nodes }: Config): Generator<PathProblem> {
  for (const [index, node] of nodes.entries()) {
    if (!isSetNode(node) || node.probe === undefined) continue;
    const components = listRdsComponents(node);
    if (components.length === 0) yield [['nodes', index, 'probe'], 'the node has no database in RDS: remove this'];
    for (const [name, component] of components)
      if (toProbedDatabase(name, component) === undefined)
        yield [['nodes', index, 'components', name], describeMissingCredentials('probe')];
    const variable = JSON.stringify(planProbe(network, node)?.probed);
    if (JSON.stringify(variable).length + OTHER_ENVIRONMENT_BYTES > ENVIRONMENT_LIMIT)
      yield [['nodes', index, 'probe'], 'these databases exceed the 4 KB of a Lambda’s environment: split the node'];
  }
}
