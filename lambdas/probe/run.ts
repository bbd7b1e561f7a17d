import {
  type DatabaseQuestion,
  type DatabaseReader,
  type ProbedDatabase,
  type ProbedNode,
  ProbeRefused,
  ProbeUnavailable,
  type RecordTimeColumn,
} from '#core/aws/probe.ts';
import { LedgerholdError } from '#core/errors.ts';
import { type FoundCopy, RESTORED_COMPONENT_TAG, RESTORED_NODE_TAG, type SnapshotCopies } from '#core/restore/rds.ts';
import { buildOldName } from '#core/restore/rds-names.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { LoginTarget } from '#io/postgres/connection.ts';
import { DatabaseNotReadable } from '#io/postgres/errors.ts';
import { buildDatabaseUrl } from '#io/postgres/rds-url.ts';
import { fetchAppStatus } from '#protocols/canton/splice/app-status.ts';
import type { Calls } from '#protocols/contracts/fetched.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { FIRST_DATABASE, searchServer } from '#protocols/readers/search-server.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import type { probe } from './contract.ts';

export interface ProbePorts extends Pick<Calls, 'http'> {
  readonly deployed: ProbedNode;
  readonly caFile: string;
  readonly rds: Pick<SnapshotCopies, 'find'>;
  readonly readSecret: (arn: string) => Promise<string>;
  readonly signToken: (target: LoginTarget) => Promise<string>;
}

const DEPLOY_REMEDY = 'Check that the config matches the deployed stack. If the config has changed, deploy it.';

export async function run(request: InputOf<typeof probe>, ports: ProbePorts): Promise<OutputOf<typeof probe>> {
  try {
    return { answer: await answerQuestion(request, ports) };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { failure: { name: error.name, message: error.message, remedy: error.remedy } };
  }
}

async function answerQuestion(request: InputOf<typeof probe>, ports: ProbePorts): Promise<unknown> {
  const { node, appUrl } = ports.deployed;
  if (request.node !== node) throw new ProbeRefused(`the probe of ${node} cannot read ${request.node}`, DEPLOY_REMEDY);
  if (request.question === 'app') return fetchAppStatus(appUrl, ports);
  const reader = await openDatabase(request, ports);
  const questions = {
    positions: reader.readPositions,
    wait: () => reader.readWaitProgress(request.waitId ?? ''),
    inventory: reader.readInventory,
    synchronizers: reader.readSynchronizers,
    notes: reader.readNotes,
    users: reader.readUsers,
    ingestion: reader.readIngestion,
    recordTimes: () => reader.readRecordTimes(requireRecordTimeColumn(request, ports.deployed)),
    updatesAround: () => reader.readUpdatesAround(request.times ?? []),
    commitments: reader.readCommitments,
    clients: reader.listClients,
    changedRows: reader.countChangedRows,
    databases: reader.listServerDatabases,
    protections: reader.listUnprotectStatements,
  };
  return questions[request.question]();
}

function requireRecordTimeColumn({ node, component }: DatabaseQuestion, { databases }: ProbedNode): RecordTimeColumn {
  const column = databases.find((each) => each.component === component)?.recordTime;
  if (column !== undefined) return column;
  throw new ProbeRefused(`the probe does not know where ${node}/${component} has its record time`, DEPLOY_REMEDY);
}

async function openDatabase(
  { node, component, identifier }: DatabaseQuestion,
  { deployed, rds, caFile, readSecret, signToken }: ProbePorts,
): Promise<DatabaseReader> {
  const database = deployed.databases.find((each) => each.component === component);
  if (database === undefined) throw new ProbeRefused(`the probe has no database ${node}/${component}`, DEPLOY_REMEDY);
  const found = await rds.find({ beside: identifier, snapshot: database });
  if (found?.endpoint === undefined) {
    const message = `RDS has no endpoint for the ${database.kind} ${identifier}: it is ${found?.status ?? 'not listed'}`;
    throw new ProbeUnavailable(message, 'Check its name and status in RDS, then run this again.');
  }
  const isOwn =
    identifier === database.id ||
    isReplaced(identifier, database, deployed) ||
    isRestoredCopy(found, database, deployed);
  if (!isOwn) throw new ProbeRefused(`${identifier} is not a database of ${node}/${component}`, DEPLOY_REMEDY);

  const readLogin =
    database.rdsIam && (async (target: LoginTarget) => ({ user: target.user, password: await signToken(target) }));
  const protocol = getProtocol(deployed.protocol);
  const toSource = (url: string) => ({ url, readLogin, sslRootCert: caFile });
  const url = await buildDatabaseUrl(database, found.endpoint, readSecret, async (toUrl) => {
    const { role } = database;
    if (role !== undefined)
      return searchServer(toSource(toUrl(FIRST_DATABASE)), { component, role }, protocol, { environment: {} });
    throw new DatabaseNotReadable(
      `the database of ${component} is not known, because its server has several components of its role`,
      'Name the database of each in `positions.databaseName`, and deploy.',
    );
  });
  return createDirectReader(toSource(url), protocol, {});
}

/** A recovery renames the database that it replaces. The name ends in its plan's id, and its length depends on the engine. */
function isReplaced(identifier: string, { id: source, kind }: ProbedDatabase, { network }: ProbedNode): boolean {
  const id = /-old-([0-9a-f]{6})$/.exec(identifier)?.[1];
  const matches = (engine: string) => buildOldName({ source, kind, engine }, { network, id }, sha256) === identifier;
  return id !== undefined && ['postgres', 'aurora-postgresql'].some(matches);
}

/** A copy of an instance that several components share is tagged with one of them. */
function isRestoredCopy(
  { tags }: FoundCopy,
  { id }: ProbedDatabase,
  { network, node, databases }: ProbedNode,
): boolean {
  const tagged = databases.find(({ component }) => component === tags[RESTORED_COMPONENT_TAG]);
  return tags[RESTORED_NODE_TAG] === `${network}/${node}` && tagged?.id === id;
}
