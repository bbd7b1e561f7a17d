import { quoteShellArg, quoteShellPath } from '../../core/text/shell-quote.ts';
import { toFingerprint } from '../../vault/logs/trust.ts';
import type { MemberApiAddress } from '../members/client/client.ts';
import * as own from '../members/client/member.ts';
import { buildOwnTemplate } from '../members/client/template.ts';
import { readRunbook } from '../shared/advice/runbook.ts';
import type { BaseContext } from '../shared/context.ts';
import { readPublicKeys } from '../shared/signing-keys.ts';
import { verifyOwnCopy } from '../verify/own-copy.ts';
import { describeVerification, succeed } from './actions.ts';
import type { OutcomeJson, ViewData } from './contract.ts';
import type { JobRequest } from './jobs.ts';
import { listKnownSecrets } from './redact.ts';
import {
  type ConsoleOptions,
  type ConsoleService,
  type ConsoleSource,
  createConsoleService,
  POLL_MS,
} from './service.ts';

export interface MemberConsoleOptions extends ConsoleOptions, MemberApiAddress {
  /** The operator's keys. Without them the copy cannot be verified. */
  readonly publicKey?: readonly string[];
  readonly remember?: string;
  readonly checkpoint?: string;
}

const MAX_FILES = 100;
const TEMPLATE_FILES = {
  cdk: 'ledgerhold-bucket.ts',
  cloudformation: 'ledgerhold-bucket.template.json',
  terraform: 'ledgerhold-bucket.tf',
  json: 'ledgerhold-bucket-policy.json',
};

/** Opens a member's console. This process signs the calls to the API, so the browser needs no credentials. */
export async function openMemberConsole(ctx: BaseContext, options: MemberConsoleOptions): Promise<ConsoleService> {
  const { publicKey = [], remember, checkpoint } = options;
  const client = await own.openMemberClient(ctx, options);
  const keys = (await readPublicKeys(publicKey, ctx.resolvePath)).map(toFingerprint);
  const formatCommand = (...argv: readonly string[]) =>
    ctx.formatCommand([...argv, '--api', quoteShellArg(client.api), '--member', client.member]);
  let verification: ViewData<'copy'>['verification'] = null;

  const createTask = (title: string, run: (client: own.MemberClient) => Promise<OutcomeJson>): JobRequest => ({
    title,
    run: ({ report }) => run({ ...client, report }),
  });
  const createChange = (title: string, change: (client: own.MemberClient) => Promise<unknown>, done: string) =>
    createTask(title, (reporting) => change(reporting).then(() => succeed(done)));
  const verify = createTask('Verify my copy', async (reporting) => {
    const at = ctx.clock.now().toISOString();
    const request = {
      publicKey,
      ...(remember !== undefined && { remember }),
      ...(checkpoint !== undefined && { checkpoint }),
    };
    verification = null;
    const result = await verifyOwnCopy({ ...ctx, report: reporting.report }, reporting, request);
    const outcome = describeVerification(result);
    verification = { at, status: result.report.status, message: outcome.message };
    return outcome;
  });

  const source: ConsoleSource = {
    secrets: await listKnownSecrets(ctx.childEnv),
    maxAgeMs: POLL_MS.idle,
    readState: async () => ({
      network: null,
      location: client.api,
      member: client.member,
      keys,
      fault: null,
      nodes: [],
    }),
    readVersion: async () => '',
    firstView: 'copy',
    views: {
      async copy() {
        const { status, needsAttention, next } = await own.readOwnStatus(client);
        const keyFiles = publicKey.length === 0 ? ['KEY_FILE'] : publicKey.map(quoteShellPath);
        const memory = remember === undefined ? [] : ['--remember', quoteShellPath(remember)];
        if (checkpoint !== undefined) memory.push('--checkpoint', quoteShellPath(checkpoint));
        return {
          status,
          needsAttention,
          next: next && { text: next.text, command: next.argv && formatCommand(...next.argv) },
          verification,
          commands: {
            status: formatCommand('member', 'status'),
            register: formatCommand('member', 'register', '--bucket', 'NAME', '--region', 'REGION'),
            verify: formatCommand('member', 'verify', '--public-key', ...keyFiles, ...memory),
          },
        };
      },
      async files() {
        const { chains } = await own.listOwnFiles(client);
        const files = chains.flatMap(({ node, files: listed }) => listed.map((file) => ({ node, ...file })));
        files.sort((a, b) => b.sealedAt.localeCompare(a.sealedAt) || b.firstBlock - a.firstBlock);
        return { files: files.slice(0, MAX_FILES), total: files.length, command: formatCommand('member', 'files') };
      },
      async template({ kind, bucket }) {
        const { template } = await buildOwnTemplate(client, { kind, ...(bucket !== undefined && { bucket }) });
        return { name: TEMPLATE_FILES[kind], text: `${template}\n` };
      },
      runbook: readRunbook,
    },
    actions: {
      'register-copy': ({ destination }) =>
        createTask(`Register ${destination.bucket}`, async (reporting) => {
          const registered = await own.registerOwnBucket(reporting, destination);
          verification = null;
          return describeCheck(await own.waitForOwnCheck(reporting, registered));
        }),
      'check-copy': () =>
        createTask('Check my bucket', async (reporting) =>
          describeCheck(await own.waitForOwnCheck(reporting, await own.requestOwnCheck(reporting))),
        ),
      'pause-copy': () => createChange('Pause deliveries', own.pauseOwnDeliveries, 'Deliveries are paused'),
      'resume-copy': () =>
        createChange('Start deliveries', own.resumeOwnDeliveries, 'You receive all missing files, then new ones'),
      leave: () => createChange('Leave the network', own.leaveNetwork, 'You keep your files, and receive no more'),
      ...(publicKey.length > 0 && { 'verify-copy': () => verify }),
    },
  };
  return createConsoleService(ctx, options, () => source);
}

function describeCheck({ status }: own.OwnStatus): OutcomeJson {
  if (status === null || status.checkWanted || status.check === null) {
    const details = status?.fault ? [`${status.fault.message}. ${status.fault.remedy}`] : [];
    return { severity: 'warn', message: 'The check has not run yet. This page will show its result', details };
  }
  const details = status.check.faults.map(({ message, remedy }) => `${message}. ${remedy}`);
  if (details.length > 0) return { severity: 'fail', message: 'The bucket failed the check', details };
  return succeed('The bucket passed the check');
}
