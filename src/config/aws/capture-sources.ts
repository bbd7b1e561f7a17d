import type { CaptureSource, CaptureSources } from '#core/aws/capture-sources.ts';
import { type DumpLogin, DumpSource } from '#core/aws/dump-task.ts';
import type { ComponentName } from '#core/names.ts';
import { splitPostgresHosts } from '#core/parsing/normalize-url.ts';
import { getSetLedger, listNonDatabaseComponents } from '#protocols/registry.ts';
import { getDeploymentIfChainRunsOnAws, runsOnAws } from '../from-aws.ts';
import type { AnyNode, ComponentConfig, PostgresConfig, SetNode } from '../nodes.ts';
import { isChainNode, isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { findArchiveSource } from '../sets/archives.ts';
import { countConcurrentDumps } from '../sets/concurrent-dumps.ts';
import { toProbedDatabase } from './probes.ts';

/** Size and network of a node's dump tasks. */
export interface FargateNode {
  /** CPU units (1024 for one CPU) and MiB. Fargate allows only certain pairs. */
  readonly cpu: number;
  readonly memory: number;
  /** Ids of the VPC, subnets and security groups that the tasks run in. */
  readonly vpc: {
    readonly id: string;
    readonly subnets: readonly string[];
    readonly securityGroups: readonly string[];
  };
}

/** The sources that the steps on AWS need, by node and component. Never has a secret. */
export function getCaptureSources(config: Config): CaptureSources {
  const nodes = config.nodes.filter(isSetNode);
  return Object.fromEntries(nodes.map((node) => [node.name, getNodeCaptureSources(config, node)]));
}

/** The nodes with dump tasks, and where these run. */
export function getFargateNodes({ nodes }: Config): Readonly<Record<string, FargateNode>> {
  return Object.fromEntries(
    nodes
      .filter(isSetNode)
      .flatMap(({ name, fargate, vpc }) =>
        fargate === undefined || vpc === undefined ? [] : [[name, { ...fargate, vpc }]],
      ),
  );
}

/** Whether the stack's schedule backs the node up, with dumps in Fargate. A machine that has its logins can do so too. */
export function isDumpedInFargate(config: Config, node: AnyNode): boolean {
  if (config.aws === undefined || !isSetNode(node) || node.fargate === undefined) return false;
  return Object.values(getNodeCaptureSources(config, node)).every((source) => !('elsewhere' in source));
}

/** Whether the deployed schedules run this node. */
export function isBackedUpOnAws(config: Config, node: AnyNode): boolean {
  if (isChainNode(node)) return getDeploymentIfChainRunsOnAws(config, node) !== undefined;
  return runsOnAws(config, node) || isDumpedInFargate(config, node);
}

function getNodeCaptureSources(config: Config, node: SetNode): CaptureSources[string] {
  const archived = node.archiveOf === undefined ? undefined : findArchiveSource(config, node.name);
  const databases = Object.entries(node.components).map(([name, component]) => [
    name,
    archived === undefined ? toDatabaseSource(name, component, node) : toArchiveSource(name, archived, node),
  ]);
  const fetched = listNonDatabaseComponents(node).map(({ component, onAws, source: { kind, at } }) => [
    component,
    node.machine === undefined ? onAws : { elsewhere: { kind, at } },
  ]);
  return Object.fromEntries([...fetched, ...databases]);
}

function toDatabaseSource(
  component: string,
  { postgres, rds, rdsCluster, dumpFrom }: ComponentConfig,
  node: SetNode,
): CaptureSource {
  if (rds !== undefined) return { rds: { instance: rds } };
  if (rdsCluster !== undefined) return { rds: { cluster: rdsCluster } };
  if (postgres === undefined) throw new TypeError('a component has no source');
  const at = typeof postgres.url === 'string' ? stripUsername(postgres.url) : 'an address that is a secret';
  const address = node.fargate === undefined ? undefined : getLoginIfUsableByDumpTask(postgres);
  if (address === undefined) return { elsewhere: { kind: 'postgres', at } };

  const standby = dumpFrom && toStandby(dumpFrom, postgres);
  return toDumpSource(component, at, { ...address, ...(standby && { standby }) }, node);
}

function toStandby(dumpFrom: NonNullable<ComponentConfig['dumpFrom']>, primary: PostgresConfig): DumpSource['standby'] {
  // The IAM permission names the user, so that login passes only to a plain address.
  const inheritsIam = typeof dumpFrom.url === 'string' && primary.password?.rdsIam === true;
  const password = dumpFrom.password ?? (inheritsIam ? primary.password : undefined);
  const login: DumpLogin | undefined = getLoginIfUsableByDumpTask({ ...dumpFrom, password });
  return { ...login, ...(dumpFrom.required === true && { required: true }) };
}

function toArchiveSource(component: string, { name, components }: SetNode, archive: SetNode): CaptureSource {
  const rds = toProbedDatabase(component, components[component as ComponentName] ?? {});
  if (rds === undefined) throw new TypeError('an archive has no credentials');
  return toDumpSource(component, `the RDS ${rds.kind} ${rds.id}`, { rds: { ...rds, node: name } }, archive);
}

function toDumpSource(component: string, at: string, address: DumpSource, node: SetNode): CaptureSource {
  const participant = getSetLedger(node.protocol).getIdentity?.(node);
  const { rateLimit: bytesPerSecond, dumpJobs: jobs } = node;
  const concurrent = countConcurrentDumps(node, component);
  const verifyTls = node.fargate?.verifyTls;
  return {
    dump: {
      at,
      database: {
        ...address,
        ...(verifyTls && { verifyTls }),
        ...(participant && { participant }),
        ...(bytesPerSecond && { bytesPerSecond }),
        ...(jobs !== undefined && { jobs }),
        ...(concurrent && { concurrent }),
      },
    },
  };
}

/**
 * A task has no access to this machine's files, programs and environment. It needs a plain address, or an AWS secret
 * with the address. An IAM login needs the plain one, because the task's permission names its user.
 */
function getLoginIfUsableByDumpTask(postgres: PostgresConfig): DumpSource | undefined {
  const { url, password, database, sslRootCert, sslCert, sslKey, via, tools, pgbackrest } = postgres;
  if (pgbackrest?.backup === true) return undefined;
  if ([database, sslRootCert, sslCert, sslKey, via, tools].some((each) => each !== undefined)) return undefined;
  if (typeof url === 'string' && /[?&]ssl(?:cert|key)=/.test(url)) return undefined;
  if (typeof url !== 'string' && password?.rdsIam === true) return undefined;
  const address = typeof url === 'string' ? { url } : { urlSecretArn: url.secretsManager ?? '' };
  return DumpSource.safeParse({ ...address, ...(password && { password }) }).data;
}

function stripUsername(url: string): string {
  const { first, others } = splitPostgresHosts(url);
  const bare = new URL(first);
  bare.username = '';
  return bare.href.replace(`//${bare.host}`, `//${[bare.host, ...others].join(',')}`);
}
