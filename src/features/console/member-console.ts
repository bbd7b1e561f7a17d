import { listOpenFaults } from '#core/evidence/open-faults.ts';
import { MemberApiUnreachable } from '#core/members/api-client.ts';
import { isAwsBucketDestination } from '#core/members/destination.ts';
import type { Standing } from '#core/members/standing.ts';
import { quoteShellArg, quoteShellPath } from '#core/text/shell-quote.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import { toFingerprint } from '#vault/logs/trust.ts';
import type { MemberApiAddress } from '../members/client/client.ts';
import * as own from '../members/client/member.ts';
import { buildOwnTemplate } from '../members/client/template.ts';
import { readRunbook } from '../shared/advice/runbook.ts';
import type { BaseContext } from '../shared/context.ts';
import { readPublicKeys } from '../shared/signing-keys.ts';
import { verifyOwnCopy } from '../verify/own-copy.ts';
import { describeVerification } from './actions.ts';
import type { OutcomeJson, ViewData } from './contract.ts';
import { CANCEL_ACTION, type JobRequest } from './jobs.ts';
import { describeStanding } from './outcomes.ts';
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

type Verification = NonNullable<ViewData<'copy'>['verification']>;

const MAX_FILES = 100;
const MAX_FINDINGS = 5;
/** The page should say soon that the API does not answer. */
const API_TIMEOUT_SECONDS = 20;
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
  let verification: Verification | null = null;

  const createTask = (title: string, run: (client: own.MemberClient) => Promise<OutcomeJson>): JobRequest => ({
    title,
    run: ({ report }, cancelled) => run({ ...client, report, signal: AbortSignal.any([client.signal, cancelled]) }),
  });
  const createChange = (title: string, change: (client: own.MemberClient) => Promise<own.OwnStatus>) =>
    createTask(title, async (reporting) => describeOwnStatus(await change(reporting)));
  const readStatusInTime = () =>
    withTimeLimit(API_TIMEOUT_SECONDS, undefined, () => own.readOwnStatus(client)).catch((error: unknown) => {
      if (!(error instanceof CheckTimedOut)) throw error;
      const message = `${client.api} has not answered within ${API_TIMEOUT_SECONDS} s`;
      throw new MemberApiUnreachable(message, 'Check the network. The console keeps trying.');
    });
  const check = createTask('Check my storage', async (reporting) =>
    describeCheck(await own.waitForOwnCheck(reporting, await own.requestOwnCheck(reporting))),
  );
  const verify = createTask('Verify my copy', async (reporting) => {
    const at = ctx.clock.now().toISOString();
    const request = {
      publicKey,
      ...(remember !== undefined && { remember }),
      ...(checkpoint !== undefined && { checkpoint }),
    };
    const { report, signal } = reporting;
    const result = await verifyOwnCopy({ ...ctx, report, signal }, reporting, request);
    const outcome = describeVerification(result);
    const { status } = result.report;
    const remedy = VERIFICATION_REMEDIES[status];
    const details = [...remedy, ...outcome.details.slice(0, MAX_FINDINGS)];
    verification = pickVerification(verification, { at, status, message: outcome.message, details });
    return { ...outcome, details: [...remedy, ...outcome.details] };
  });

  const secrets = await listKnownSecrets(ctx.childEnv);
  const createSource = (readStatus: () => Promise<own.OwnStatus>): ConsoleSource => ({
    secrets,
    renderAdvice: (text) => text,
    maxAgeMs: POLL_MS.idle,
    readState: async () => ({
      network: null,
      location: client.api,
      member: client.member,
      keys,
      fault: null,
      nodes: [],
    }),
    async readVersion() {
      const { status } = await readStatus();
      return JSON.stringify([status?.n, status?.totals, status?.behind]);
    },
    firstView: 'copy',
    views: {
      async copy() {
        const { status, standing, needsAttention, next } = await readStatus();
        const keyFiles = publicKey.length === 0 ? ['KEY_FILE'] : publicKey.map(quoteShellPath);
        const memory = remember === undefined ? [] : ['--remember', quoteShellPath(remember)];
        if (checkpoint !== undefined) memory.push('--checkpoint', quoteShellPath(checkpoint));
        const isOnAws = status === null || status.destination === null || isAwsBucketDestination(status.destination);
        const verifyFolder = ctx.formatCommand([
          'verify',
          '--all',
          '--vault',
          'YOUR_COPY',
          '--public-key',
          ...keyFiles,
        ]);
        return {
          status,
          standing: standing && withVerification(standing, verification),
          isOnAws,
          needsAttention,
          next: next && { text: next.text, command: next.argv && formatCommand(...next.argv) },
          verification,
          commands: {
            status: formatCommand('member', 'status'),
            register: formatCommand('member', 'register', '--bucket', 'NAME', '--region', 'REGION'),
            verify: isOnAws ? formatCommand('member', 'verify', '--public-key', ...keyFiles, ...memory) : verifyFolder,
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
          const before = (await own.readOwnStatus(reporting)).status?.destination;
          const registered = await own.registerOwnBucket(reporting, destination);
          // Registering the same bucket again repairs no file.
          if (before?.kind !== 'bucket' || before.bucket !== destination.bucket) verification = null;
          return describeCheck(await own.waitForOwnCheck(reporting, registered));
        }),
      'check-copy': () => ({ ...check, isCancellable: true }),
      'pause-copy': () => createChange('Pause deliveries', own.pauseOwnDeliveries),
      'resume-copy': () => createChange('Start deliveries', own.resumeOwnDeliveries),
      leave: () => createChange('Leave the network', own.leaveNetwork),
      ...(publicKey.length > 0 && { 'verify-copy': () => ({ ...verify, isCancellable: true }) }),
      ...CANCEL_ACTION,
    },
  });
  const reuse = { maxAgeMs: POLL_MS.idle, failureMs: POLL_MS.idle };
  return createConsoleService(ctx, options, ({ cache }) =>
    createSource(() => cache.read('status', reuse, readStatusInTime)),
  );
}

/** A verification that could not tell does not replace one that has failed. */
function pickVerification(earlier: Verification | null, newest: Verification): Verification {
  const failed = earlier?.status === 'violated' ? [earlier] : [];
  const kind = newest.status === 'unknown' ? 'reached' : 'read';
  return listOpenFaults(failed, 'damaged', { kind, covers: () => true })[0] ?? newest;
}

/** The member's own reading of its files overrides the operator's records. */
function withVerification(standing: Standing, verification: Verification | null): Standing {
  const isDelivered = standing.copy === 'complete' || standing.copy === 'manifests-only';
  return isDelivered && verification?.status === 'violated'
    ? { ...standing, copy: 'unconfirmed', seenCompleteAt: null }
    : standing;
}

function describeOwnStatus({ member, standing }: own.OwnStatus, events: readonly string[] = []): OutcomeJson {
  if (standing === null) return { severity: 'warn', message: `${member} is not registered yet`, details: [] };
  return describeStanding(member, standing, events);
}

function describeCheck(result: own.OwnStatus): OutcomeJson {
  const { checkWanted, check, destination } = result.status ?? {};
  const passed = `The ${destination?.kind === 'folder' ? 'folder' : 'bucket'} passed the check`;
  if (checkWanted !== true) return describeOwnStatus(result, check?.faults.length === 0 ? [passed] : []);

  const outcome = describeOwnStatus(result, ['The check has not ended yet. This page will show its result']);
  return outcome.severity === 'ok' ? { ...outcome, severity: 'warn' } : outcome;
}

const VERIFICATION_REMEDIES = {
  proven: [],
  violated: [
    'Find out who changed the bucket, and move the changed files away. Then register it with “Deliver everything again”, and verify again. If no file was changed, tell the operator.',
  ],
  unknown: [
    'Check that the console has the operator’s current public key, and may read the bucket. Then verify again.',
  ],
};
