import { formatCompose } from '#core/restore/compose-call.ts';
import { formatKubectl } from '#core/restore/deployments.ts';
import { quoteShellArg, quoteShellPath } from '#core/text/shell-quote.ts';
import type { LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { RUN_SCRIPT } from '../../import/script.ts';
import type { SpliceNode } from '../schema.ts';
import { findKubernetes, type ManualStep, SPLICE_FOLDER, wrapInComposeDir } from './deployment.ts';
import { isWorthExporting, type LeftBehind, OWN_DATABASE } from './left-behind.ts';
import { type ExportSteps, inPod } from './onboarding-steps.ts';
import type { ReservedId } from './participant-ids.ts';

const PAGE = 'docs/protocols/canton-export.md';

/** The ids of the new participant and of the old one. */
type Participants = Pick<ReservedId, 'id' | 'from'>;
type Ports = Pick<LedgerCommandPorts, 'options' | 'formatCommand' | 'podExec'>;

/** Their order is that of "Recovering Stuck Validators after the November 2026 LSU" in the Canton Network's manual. */
export function buildExportSteps(
  node: SpliceNode,
  ids: Participants,
  left: LeftBehind | string,
  ports: Ports,
): ExportSteps {
  if (typeof left === 'string') {
    const title = `If the old participant has more than coins, and its database or a copy can be read, export it now, and import it when the new one has started: ${PAGE}`;
    return { exporting: [{ title, lines: [] }], importing: [], users: [] };
  }
  if (!isWorthExporting(left)) return { exporting: [], importing: [], users: [] };

  const format = (args: string) => inPod(ports.podExec, ports.formatCommand(args));
  const control = buildAppControl(node);
  const exporting = `canton export --node ${node.name} ${formatSource(left, ports)}`;
  const users = {
    title:
      'Create the other Ledger API users. The config needs a node of protocol canton-users with the new participant’s `ledgerApi`:',
    lines: [format('restore users --export export')],
  };
  const cleanUp = {
    title: 'When every party has moved, delete the unencrypted contracts, and their copies:',
    lines: [inPod(ports.podExec, 'rm -rf export import import-signed')],
  };
  return {
    exporting: [
      {
        title:
          'Stop the old validator app and participant permanently, but not their PostgreSQL. Then show what can be exported:',
        lines: [control.stopBoth, format(exporting)],
      },
      {
        title: 'Export it. Put the offset from that summary in place of OFFSET, if the participant never ran after it:',
        lines: [format(`${exporting} --to export --never-ran-after OFFSET`)],
      },
    ],
    importing: buildImportSteps(node, ids, left, { format, ...control }),
    users: [users, cleanUp],
  };
}

function formatSource({ source }: LeftBehind, { options }: Ports): string {
  if (source === OWN_DATABASE) return `--from ${OWN_DATABASE}`;

  const formatOption = (flag: string, value: Ports['options'][string]): string =>
    value === undefined ? '' : ` ${flag} ${[value].flat().map(String).map(quoteShellPath).join(' ')}`;
  return `--set ${source}${formatOption('--identity', options['identity'])}${formatOption('--public-key', options['publicKey'])}`;
}

/** Commands, with the names of Splice's own services and workloads. */
type AppControl = Readonly<Record<'stopBoth' | 'stopApp' | 'startApp', string>>;

function buildAppControl({ deployment }: SpliceNode): AppControl {
  const kubernetes = findKubernetes(deployment);
  if (kubernetes !== undefined) {
    const scale = (replicas: number) =>
      `${formatKubectl(kubernetes)} scale --replicas=${replicas} deployment/validator-app`;
    return { stopBoth: `${scale(0)} deployment/participant`, stopApp: scale(0), startApp: scale(1) };
  }

  const compose = deployment?.compose ?? SPLICE_FOLDER;
  // Splice's files need this variable, which `start.sh` sets. Existing containers keep their image.
  const call = (args: string) => wrapInComposeDir(compose, formatCompose(compose, args, { IMAGE_TAG: 'unused' }));
  return {
    stopBoth: call('stop validator participant'),
    stopApp: call('stop validator'),
    startApp: call('start validator'),
  };
}

function buildImportSteps(
  node: SpliceNode,
  { id, from: old }: Participants,
  { externalParties }: LeftBehind,
  { format, stopApp, startApp }: AppControl & { readonly format: (args: string) => string },
): ManualStep[] {
  const scan = node.scan === undefined && externalParties.length > 0 ? ' --scan SCAN_URL' : '';
  const prepare = `canton prepare-import export --node ${node.name}${scan}`;
  const participant = node.participant === undefined ? '' : `, and participant: ${id}`;
  const signing = {
    title: `Send import/hashes.jsonl to the owners of the external parties, and verify their answers. A party without a signature is left out, and can follow later: ${PAGE}#external-parties`,
    lines: [format(`${prepare} --signatures signatures.jsonl --to import-signed`)],
  };
  const isSigned = externalParties.length > 0;

  return [
    {
      title:
        'When the new validator app has logged `ACS import complete`, it has the coins. Stop it, because it would reconnect the participant during the import:',
      lines: [stopApp],
    },
    {
      title: `Name the new databases in the config${participant}. Then prepare the import, which leaves out the coins that Splice has imported${scan && '. Put the address of a Scan in place of SCAN_URL'}:`,
      lines: [format(`${prepare} --to import`)],
    },
    ...(isSigned ? [signing] : []),
    {
      title:
        'Where your Canton console runs, upload the packages and import the contracts. REMOTE.conf is the console’s config for the new participant. After an interruption, run this again:',
      lines: [`(cd ${isSigned ? 'import-signed' : 'import'} && ${RUN_SCRIPT})`],
    },
    {
      title:
        'Wait until the counterparties’ ACS commitments match, which takes about an hour on MainNet. The script prints TIME. Submit no command before that:',
      lines: [format(`canton commitments --node ${node.name} --except ${quoteShellArg(old)} --since TIME`)],
    },
    { title: 'Start the validator app:', lines: [startApp] },
  ];
}
