import { pathWord, shellWord } from '../../../core/shell-word.ts';
import type { LedgerVerb, VerbPorts } from '../../ledger-verb.ts';
import type { SpliceNode } from '../schema.ts';
import {
  type Compose,
  inFolder,
  isComplete,
  type Kubernetes,
  kubectl,
  SPLICE_FOLDER,
  type Step,
  startCommand,
  stepsText,
} from './deployment.ts';
import { PUBLIC_KEY } from './options.ts';
import { type KeptSnapshot, newestSnapshot, stateText } from './records.ts';

/** Where the validator app looks for it, in compose and in Kubernetes. */
const PLACE = '/domain-upgrade-dump/domain_migration_dump.json';

export const placeSnapshot: LedgerVerb<SpliceNode> = {
  name: 'place-snapshot',
  summary: 'decrypt the state that data-snapshot has kept, with the steps to start the validator in the new network',
  options: [
    { flags: '--identity <file>', about: 'age identity that opens it; `kms` for what AWS KMS encrypted' },
    PUBLIC_KEY,
    { flags: '--at <time>', about: 'the confirmed time, where there are several; default: the newest' },
    { flags: '--to <file>', about: 'the new file for the unencrypted state; default: domain_migration_dump.json' },
  ],
  run: async (node, ports) => {
    const { at, to } = ports.options;
    const file = await ports.newFile(typeof to === 'string' ? to : 'domain_migration_dump.json');
    const kept = await newestSnapshot(ports.records, node.name, typeof at === 'string' ? at : undefined);
    await ports.writeSecret(file, ports.records.open(kept.dump));
    const steps = stepsOf(node, kept, file, ports);
    const { confirmed, stateOf, migrationId, participant, takenAt, health } = kept;
    const nouns = {
      node: node.name,
      file,
      confirmed,
      stateOf,
      takenAt,
      participant,
      migrationId,
      health,
      place: PLACE,
      steps,
    };
    const text = [
      `The state of ${node.name} at ${confirmed} is in ${file}.`,
      'It is not encrypted, and has private keys: whoever reads it can act as the validator.',
      '',
      `  state of       ${stateText(kept)}`,
      `  taken          ${takenAt} by ${kept.by}`,
      `  Splice then    ${versionText(kept)}`,
      `  health then    ${health.status}: ${health.seen}`,
      `  migration id   ${migrationId}`,
      '',
      'Wait until the super validators say that the new network runs, and compare the time with theirs. Then:',
      '',
      ...stepsText(steps),
    ];
    return { code: 'SNAPSHOT_WRITTEN', nouns, text };
  },
};

/** By Splice's release notes of 0.5.8 and 0.6.2. */
function versionText({ version = 'unknown' }: KeptSnapshot): string {
  const isOld = version.startsWith('0.4.');
  return `${version}. Splice ${isOld ? '0.5.8' : '0.6.2'} and later cannot start from this state`;
}

function stepsOf({ deployment }: SpliceNode, kept: KeptSnapshot, file: string, { formatCommand }: VerbPorts): Step[] {
  const { compose, kubernetes } = deployment ?? {};
  const remove = formatCommand(`splice remove-snapshot --node ${kept.node} --at ${kept.confirmed}`);
  const steps =
    kubernetes === undefined
      ? composeSteps(compose ?? SPLICE_FOLDER, kept, file, remove)
      : kubernetesSteps(kubernetes, kept, file, remove);
  return [
    ...steps,
    {
      title: `In ledgerhold.yaml, name the participant’s new database, unless a command reads its name. Then:`,
      lines: [formatCommand(`backup --node ${kept.node} --reason config-change`)],
    },
  ];
}

/** `kubectl exec` may lose the end of a long file without an error. */
const PUT = 'While the validator still runs, put the file where it looks for it. Both digests must be the same:';

/** Written by the app's own user, so that it can read the file and nobody else can. */
const RECEIVE = `sh -c ${shellWord(`umask 077 && cat > ${PLACE}`)}`;

function composeSteps(compose: Compose, kept: KeptSnapshot, file: string, remove: string): Step[] {
  const { migrationId } = kept;
  const validator = 'docker compose exec -T validator';
  const usual = isComplete(compose) ? compose : { ...compose, start: `${compose.start} ITS_USUAL_ARGUMENTS` };
  const start = startCommand(usual, {}, ['-o', '', '-m', String(migrationId), '-M']);
  return [
    {
      title: PUT,
      lines: [
        inFolder(compose, `${validator} ${RECEIVE} < ${pathWord(file)}`),
        `sha256sum ${pathWord(file)} && ${inFolder(compose, `${validator} sha256sum ${PLACE}`)}`,
      ],
    },
    { title: 'Stop app and participant:', lines: [inFolder(compose, compose.stop)] },
    {
      title: `Start both for the new network. With ${migrationId} the participant gets a new database, and the old one stays:`,
      lines: [start],
    },
    {
      title: `When the wallet shows its balance, remove all copies. At later starts keep -m ${migrationId} and leave out -M:`,
      lines: [`rm ${pathWord(file)}`, inFolder(compose, `${validator} rm ${PLACE}`), remove],
    },
  ];
}

function kubernetesSteps(kubernetes: Kubernetes, kept: KeptSnapshot, file: string, remove: string): Step[] {
  const { migrationId } = kept;
  const name = kubernetes.deployments.find((each) => each.includes('validator')) ?? 'validator-app';
  const app = shellWord(`deployment/${name}`);
  const control = kubectl(kubernetes);
  return [
    {
      title: PUT,
      lines: [
        `${control} exec -i ${app} -- ${RECEIVE} < ${pathWord(file)}`,
        `sha256sum ${pathWord(file)} && ${control} exec ${app} -- sha256sum ${PLACE}`,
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
      lines: [`rm ${pathWord(file)}`, `${control} exec ${app} -- rm ${PLACE}`, remove],
    },
  ];
}
