import { basename } from 'node:path';
import { stringify } from 'yaml';
import { formatKubectl } from '#core/restore/deployments.ts';
import { formatWorkload } from '#core/restore/workloads.ts';
import { quoteShellArg, quoteShellPath } from '#core/text/shell-quote.ts';
import type { SpliceNode } from '../schema.ts';
import {
  buildStartCommand,
  type Compose,
  explainPlaceholders,
  findKubernetes,
  hasOption,
  hasSponsorOptionInStartCommand,
  type Kubernetes,
  type ManualStep,
  parsePartyHint,
  SPLICE_FOLDER,
  wrapInComposeDir,
} from './deployment.ts';
import { parseParticipantId } from './participant-ids.ts';

/** The steps that move what the identities leave behind. */
export interface ExportSteps {
  /** While the old databases can be read. */
  readonly exporting: readonly ManualStep[];
  /** While the new participant has its repair service. They also name the new databases in the config. */
  readonly importing: readonly ManualStep[];
  readonly users: readonly ManualStep[];
}

export interface Onboarding {
  /** The id of the new participant. */
  readonly id: string;
  readonly partyHint: string;
  readonly migrationId: string | undefined;
  /** The file with the unencrypted identities. */
  readonly file: string;
  /** The file with the temporary Helm values. Only for Kubernetes. */
  readonly valuesFile: string | undefined;
  /** Set if an earlier replacement may host the parties. Otherwise Splice finds them on the old participant. */
  readonly partiesToMigrate: readonly string[] | undefined;
  readonly exportSteps: ExportSteps;
  /** The steps that give the wallet users their parties back. */
  readonly walletSteps: readonly ManualStep[];
  /** The steps that replace keys which may be revoked. */
  readonly rotationSteps: readonly ManualStep[];
  /** The command line that backs up the recovered node. */
  readonly backup: string;
  /** Runs a command in Ledgerhold's pod, from outside. Undefined unless the files are in that pod. */
  readonly podExec: string | undefined;
}

interface DeploymentSteps {
  readonly onboard: readonly ManualStep[];
  /** Restarts the validator without the identities, so that they can be deleted. */
  readonly settle: ManualStep;
  /** Commands that delete further copies of the temporary files, and temporary settings. */
  readonly remove: readonly string[];
}

export function buildOnboardingSteps(node: SpliceNode, onboarding: Onboarding): ManualStep[] {
  const compose = node.deployment?.compose;
  const kubernetes = findKubernetes(node.deployment);
  const { id, file, valuesFile, exportSteps, walletSteps, rotationSteps, backup, podExec } = onboarding;
  const { onboard, settle, remove } =
    kubernetes === undefined || valuesFile === undefined
      ? buildComposeSteps(node, compose ?? SPLICE_FOLDER, onboarding)
      : buildKubernetesSteps(kubernetes, valuesFile, onboarding);
  const participant = node.participant === undefined ? '' : `, and participant: ${id}`;
  const files = [file, valuesFile ?? []].flat().map(quoteShellPath).join(' ');
  const configure = exportSteps.importing.length > 0 ? '' : `name the new databases in the config${participant}. Then `;
  return [
    ...exportSteps.exporting,
    ...onboard,
    ...exportSteps.importing,
    // Before the backup, so that it has the users.
    ...walletSteps,
    ...exportSteps.users,
    {
      title: `When the operator’s wallet shows the old balance, ${configure}back up the new participant:`,
      lines: [inPod(podExec, backup)],
    },
    // Until the backup has finished, the file may be the only copy.
    { ...settle, title: `When that backup has finished, ${settle.title}` },
    ...rotationSteps,
    {
      title: `Remove the unencrypted keys${remove.length > 0 ? ' and the temporary settings' : ''}:`,
      lines: [inPod(podExec, `rm ${podExec ? '-f ' : ''}${files}`), ...remove],
    },
  ];
}

export const inPod = (podExec: string | undefined, command: string): string =>
  podExec === undefined ? command : `${podExec} ${command}`;

const EMPTY_DATABASES =
  'Give the new participant and its app empty databases on a new server: Splice may refuse to create one on the old server. Keep the old ones.';

const formatPartiesSetting = (parties: readonly string[]): string =>
  `canton.validator-apps.validator_backend.migrate-validator-party.parties-to-migrate=${JSON.stringify(parties)}`;

const WHY_PARTIES =
  'An earlier replacement may host the parties, and Splice then moves only those in `parties-to-migrate`. Add any party that the list lacks, such as one without a wallet or from after the backup. If no earlier replacement was ever started, leave the setting out.';

const RESTORE_FILE = 'compose-restore-from-id.yaml';
const PARTIES_VARIABLE = 'ADDITIONAL_CONFIG_PARTIES_TO_MIGRATE';

/** BSD's `sed` needs the suffix. */
const REMOVE_PARTIES = `sed -i.bak /${PARTIES_VARIABLE}/d ${RESTORE_FILE} && rm ${RESTORE_FILE}.bak`;

/**
 * `start.sh` takes no further compose file. So the list becomes a second YAML document, of one line, in the file that
 * `-i` adds. Compose merges the documents of a file in order.
 */
function formatAddParties(parties: readonly string[]): string {
  const environment = [`${PARTIES_VARIABLE}=${formatPartiesSetting(parties)}`];
  const document = `--- ${JSON.stringify({ services: { validator: { environment } } })}`;
  return `${REMOVE_PARTIES} && printf '\\n%s\\n' ${quoteShellArg(document)} >> ${RESTORE_FILE}`;
}

function buildComposeSteps(
  { identities }: SpliceNode,
  compose: Compose,
  { id, partyHint, file, partiesToMigrate, migrationId = 'MIGRATION_ID' }: Onboarding,
): DeploymentSteps {
  const { name } = parseParticipantId(id);
  const hasUnsafeAuth = identities.auth !== undefined && 'unsafe' in identities.auth;
  const defaults = {
    ...(!hasSponsorOptionInStartCommand(compose) && !hasUnsafeAuth && { '-a': null }),
    '-s': 'SPONSOR_SV_URL',
    '-p': partyHint,
    // Add `-m` (migration id) only if the configured start command has no arguments of its own: newer scripts need no
    // `-m`, and name the database after it.
    ...(!hasSponsorOptionInStartCommand(compose) && { '-m': migrationId }),
  };
  // `start.sh` uses the last `-p` (party hint). The configured one may differ, or be a variable that is unset here.
  const hasOtherHint = hasOption(compose.start, '-p') && parsePartyHint(compose.start) !== partyHint;
  const hint = hasOtherHint ? ['-p', partyHint] : [];
  const formatStart = (...args: string[]) =>
    buildStartCommand(compose, defaults, [...hint, '-o', '', ...args, '-P', name, '-w']);
  const start = formatStart('-i', file);
  const parties = partiesToMigrate && {
    title: `${WHY_PARTIES} This command adds it to ${RESTORE_FILE}, in place of any earlier list:`,
    lines: [wrapInComposeDir(compose, formatAddParties(partiesToMigrate))],
  };
  return {
    onboard: [
      {
        title: 'Stop the old node. It must never run again, on any machine:',
        lines: [wrapInComposeDir(compose, compose.stop)],
      },
      { title: EMPTY_DATABASES, lines: [] },
      ...(parties === undefined ? [] : [parties]),
      { title: `Start the new one. It needs no new onboarding secret.${explainPlaceholders(start)}`, lines: [start] },
    ],
    settle: {
      title: `start the validator without the identities, which its container still mounts. Use these options at every later start, and as \`deployment.compose.start\` in the config:`,
      lines: [formatStart()],
    },
    remove: parties === undefined ? [] : [wrapInComposeDir(compose, REMOVE_PARTIES)],
  };
}

const SECRET = 'participant-bootstrap-dump';

/** The name in Splice's example of `onboardingSecretFrom`. */
const ONBOARDING_SECRET = 'splice-app-validator-onboarding-validator';

/** Splice refuses to start with `migrateValidatorParty` alone, so these values are added and dropped together. */
export const formatTemporaryValues = (id: string, partiesToMigrate: readonly string[] | undefined): string =>
  stringify(
    {
      participantIdentitiesDumpImport: { secretName: SECRET, newParticipantIdentifier: parseParticipantId(id).name },
      migrateValidatorParty: true,
      // For the participant's chart. From Splice 0.11 on, the contracts cannot be imported without it.
      enableRepairCommands: true,
      // For the participant's chart. Where it has this value, the participant would otherwise make its own identity.
      enableAutoInit: false,
      additionalConfig: partiesToMigrate && formatPartiesSetting(partiesToMigrate),
    },
    { lineWidth: 0 },
  );

function buildKubernetesSteps(
  kubernetes: Kubernetes,
  valuesFile: string,
  { id, partyHint, file, partiesToMigrate, podExec }: Onboarding,
): DeploymentSteps {
  const { name } = parseParticipantId(id);
  const control = formatKubectl(kubernetes);
  const all = kubernetes.deployments.map((each) => quoteShellArg(formatWorkload(each))).join(' ');
  const values = quoteShellPath(podExec === undefined ? valuesFile : basename(valuesFile));
  const createSecret = `${control} create secret generic ${SECRET} --from-file=content=`;
  // The pod's account may not create Secrets, so the operator's own `kubectl` does.
  const handOver =
    podExec === undefined
      ? [`${createSecret}${quoteShellPath(file)}`]
      : [
          `${podExec} cat ${quoteShellPath(file)} | ${createSecret}/dev/stdin`,
          `${podExec} cat ${quoteShellPath(valuesFile)} > ${values}`,
        ];
  const parties = partiesToMigrate && {
    title: `${WHY_PARTIES} It is the \`additionalConfig\` in ${values}, which replaces yours: copy your own lines into it.`,
    lines: [],
  };
  return {
    onboard: [
      {
        title: `Stop the old node. It must never run again, anywhere.${podExec ? ' Run all these commands outside the pod, with your own account.' : ''}`,
        lines: [`${control} scale --replicas=0 ${all}`],
      },
      { title: EMPTY_DATABASES, lines: [] },
      {
        title: 'Give the identities to the cluster:',
        lines: [`${control} delete secret ${SECRET} --ignore-not-found`, ...handOver],
      },
      ...(parties === undefined ? [] : [parties]),
      {
        title:
          'Set these permanently in your values of splice-validator. If those of splice-participant have `nodeIdentifier`, change it too:',
        lines: [`nodeIdentifier: ${name}`, `validatorPartyHint: ${partyHint}`],
      },
      {
        title:
          'You need no new onboarding secret, but the app’s pod starts only if the Secret of `onboardingSecretFrom` exists. On a new cluster, create it with any value:',
        lines: [
          `${control} get secret ${ONBOARDING_SECRET} || ${control} create secret generic ${ONBOARDING_SECRET} --from-literal=secret=unused`,
        ],
      },
      {
        title: `Install both charts as usual, with \`-f ${values}\` after your own values.`,
        lines: [],
      },
    ],
    settle: {
      title: `upgrade both charts with only your own values: without ${values}, and without --reuse-values.`,
      lines: [],
    },
    remove: [`${control} delete secret ${SECRET}`],
  };
}
