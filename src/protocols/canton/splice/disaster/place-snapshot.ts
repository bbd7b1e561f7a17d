import { formatKubectl } from '#core/restore/deployments.ts';
import { formatWorkload } from '#core/restore/workloads.ts';
import { quoteShellArg, quoteShellPath } from '#core/text/shell-quote.ts';
import type { LedgerCommand, LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import type { SpliceNode } from '../schema.ts';
import {
  buildStartCommand,
  type Compose,
  findKubernetes,
  formatSteps,
  hasSponsorOptionInStartCommand,
  type Kubernetes,
  type ManualStep,
  SPLICE_FOLDER,
  wrapInComposeDir,
} from './deployment.ts';
import { PlaceSnapshotJson } from './json.ts';
import { PUBLIC_KEY } from './options.ts';
import { findNewestSnapshot, formatStateTimeWithMismatchWarning, type SnapshotRecord } from './records.ts';

/** Where the validator app expects the migration dump, in both compose and Kubernetes. */
const DUMP_PATH = '/domain-upgrade-dump/domain_migration_dump.json';

export const placeSnapshot: LedgerCommand<SpliceNode> = {
  name: 'place-snapshot',
  schema: PlaceSnapshotJson,
  summary:
    'before Splice 0.6.2: decrypt the state that data-snapshot has stored, with the steps to start the validator in the new network',
  options: [
    { flags: '--identity <file>', about: 'age identity file to decrypt with, or `kms` for data encrypted by AWS KMS' },
    PUBLIC_KEY,
    { flags: '--at <time>', about: 'the snapshot’s time, as given to data-snapshot; default: the newest' },
    { flags: '--to <file>', about: 'the new file for the unencrypted state; default: domain_migration_dump.json' },
  ],
  run: async (node, ports) => {
    const { at, to } = ports.options;
    const file = await ports.resolveNewFilePath(typeof to === 'string' ? to : 'domain_migration_dump.json');
    const record = await findNewestSnapshot(ports.records, node.name, typeof at === 'string' ? at : undefined);
    await ports.writeSecret(file, ports.records.open(record.dump));
    const steps = buildMigrationSteps(node, record, file, ports);
    const { confirmed, stateOf, migrationId, participant, takenAt, health } = record;
    const data = {
      node: node.name,
      file,
      confirmed,
      stateOf,
      takenAt,
      participant,
      migrationId,
      health,
      place: DUMP_PATH,
      steps,
    };
    const text = [
      `The state of ${node.name} at ${confirmed} is in ${file}.`,
      'It is not encrypted, and has private keys: whoever reads it can act as the validator.',
      '',
      `  state as of    ${formatStateTimeWithMismatchWarning(record)}`,
      `  taken          ${takenAt} by ${record.by}`,
      `  Splice version ${describeCompatibility(record)}`,
      `  when taken     ${health.status}: ${health.seen}`,
      `  migration id   ${migrationId}`,
      '',
      'Wait until the super validators say that the new network runs, and compare the time with theirs. Then:',
      '',
      ...formatSteps(steps),
    ];
    return { code: 'SNAPSHOT_WRITTEN', data, text };
  },
};

/** The version limits come from Splice's release notes for 0.5.8 and 0.6.2. */
function describeCompatibility({ version = 'unknown' }: SnapshotRecord): string {
  const isOld = version.startsWith('0.4.');
  return `${version}. Splice ${isOld ? '0.5.8' : '0.6.2'} and later cannot start from this state`;
}

function buildMigrationSteps(
  { deployment }: SpliceNode,
  record: SnapshotRecord,
  file: string,
  { formatCommand }: LedgerCommandPorts,
): ManualStep[] {
  const compose = deployment?.compose;
  const kubernetes = findKubernetes(deployment);
  const removeSnapshotCommand = formatCommand(`splice remove-snapshot --node ${record.node} --at ${record.confirmed}`);
  const steps =
    kubernetes === undefined
      ? buildComposeMigrationSteps(compose ?? SPLICE_FOLDER, record, file, removeSnapshotCommand)
      : buildKubernetesMigrationSteps(kubernetes, record, file, removeSnapshotCommand);
  return [
    ...steps,
    {
      title: 'In the config, name the participant’s new database, unless a command reads its name. Then:',
      lines: [formatCommand(`backup --node ${record.node} --reason config-change`)],
    },
  ];
}

/** The digests are compared because `kubectl exec` may silently truncate a large file. */
const COPY_DUMP_STEP_TITLE =
  'While the validator still runs, put the file where it looks for it. Both checksums must be the same:';

/** Writes the file as the app's own user, so that only the app can read it. */
const WRITE_DUMP_FROM_STDIN_COMMAND = `sh -c ${quoteShellArg(`umask 077 && cat > ${DUMP_PATH}`)}`;

function buildComposeMigrationSteps(
  compose: Compose,
  record: SnapshotRecord,
  file: string,
  removeSnapshotCommand: string,
): ManualStep[] {
  const { migrationId } = record;
  const validator = 'docker compose exec -T validator';
  const usual = hasSponsorOptionInStartCommand(compose)
    ? compose
    : { ...compose, start: `${compose.start} ITS_USUAL_ARGUMENTS` };
  const start = buildStartCommand(usual, {}, ['-o', '', '-m', String(migrationId), '-M']);
  return [
    {
      title: COPY_DUMP_STEP_TITLE,
      lines: [
        wrapInComposeDir(compose, `${validator} ${WRITE_DUMP_FROM_STDIN_COMMAND} < ${quoteShellPath(file)}`),
        `sha256sum ${quoteShellPath(file)} && ${wrapInComposeDir(compose, `${validator} sha256sum ${DUMP_PATH}`)}`,
      ],
    },
    { title: 'Stop app and participant:', lines: [wrapInComposeDir(compose, compose.stop)] },
    {
      title: `Start both for the new network. With migration id ${migrationId}, the participant gets a new database, and the old one stays:`,
      lines: [start],
    },
    {
      title: `When the wallet shows its balance, remove all copies. At later starts keep -m ${migrationId} and leave out -M:`,
      lines: [
        `rm ${quoteShellPath(file)}`,
        wrapInComposeDir(compose, `${validator} rm ${DUMP_PATH}`),
        removeSnapshotCommand,
      ],
    },
  ];
}

function buildKubernetesMigrationSteps(
  kubernetes: Kubernetes,
  record: SnapshotRecord,
  file: string,
  removeSnapshotCommand: string,
): ManualStep[] {
  const { migrationId } = record;
  const name = kubernetes.deployments.find((each) => each.includes('validator')) ?? 'validator-app';
  const app = quoteShellArg(formatWorkload(name));
  const control = formatKubectl(kubernetes);
  return [
    {
      title: COPY_DUMP_STEP_TITLE,
      lines: [
        `${control} exec -i ${app} -- ${WRITE_DUMP_FROM_STDIN_COMMAND} < ${quoteShellPath(file)}`,
        `sha256sum ${quoteShellPath(file)} && ${control} exec ${app} -- sha256sum ${DUMP_PATH}`,
      ],
    },
    {
      title: 'Put this into the values of splice-validator:',
      lines: ['migration:', `  id: "${migrationId}"`, '  migrating: true'],
    },
    {
      title: `And this into those of splice-participant, with ${migrationId} in persistence.databaseName too, so that it is new:`,
      lines: ['migration:', `  id: "${migrationId}"`],
    },
    { title: 'Install the participant’s chart, and upgrade the validator’s. Both start again.', lines: [] },
    {
      title: 'When the wallet shows its balance, set migrating: false, upgrade again, and remove all copies:',
      lines: [`rm ${quoteShellPath(file)}`, `${control} exec ${app} -- rm ${DUMP_PATH}`, removeSnapshotCommand],
    },
  ];
}
