import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { ignoreError } from '#core/errors.ts';
import { DestinationRequest, type HistoryPage, MemberChange, StatusView } from '#core/members/api.ts';
import { MemberApiUnreachable, MemberNotRegistered } from '#core/members/api-client.ts';
import { ADVICE_BEFORE_REGISTRATION, NextStep } from '#core/members/next-step.ts';
import { judgeMember, Standing } from '#core/members/standing.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { MemberClient } from './client.ts';

export { type MemberClient, openMemberClient } from './client.ts';

/** A member's state as the operator has recorded it. `status` is null before the first registration. */
export const OwnStatus = z.object({
  member: z.string(),
  api: z.string(),
  status: StatusView.nullable(),
  standing: Standing.nullable(),
  needsAttention: z.boolean(),
  next: NextStep.nullable(),
});
export type OwnStatus = z.infer<typeof OwnStatus>;

export async function readOwnStatus({ member, api, call, clock }: MemberClient): Promise<OwnStatus> {
  const status = (await call('getMember').catch(ignoreError(MemberNotRegistered))) ?? null;
  if (status === null) return { member, api, status, standing: null, ...ADVICE_BEFORE_REGISTRATION };

  const standing = judgeMember(status, { reader: 'member', now: clock.now(), isDeployed: true });
  return { member, api, status, standing, needsAttention: standing.needsAttention, next: standing.next };
}

/** Registers a bucket. The operator then checks it; deliveries start with `resumeOwnDeliveries`. */
export async function registerOwnBucket(client: MemberClient, request: DestinationRequest): Promise<OwnStatus> {
  await client.call('putDestination', { body: parseRequest(DestinationRequest, request) });
  return readOwnStatus(client);
}

export async function requestOwnCheck(client: MemberClient): Promise<OwnStatus> {
  await client.call('postCheck');
  return readOwnStatus(client);
}

export async function changeOwnSettings(
  client: MemberClient,
  change: z.input<typeof MemberChange>,
): Promise<OwnStatus> {
  await client.call('patchMember', { body: parseRequest(MemberChange, change) });
  return readOwnStatus(client);
}

export const pauseOwnDeliveries = (client: MemberClient): Promise<OwnStatus> =>
  changeOwnSettings(client, { environmentBackupTarget: false });

export const resumeOwnDeliveries = (client: MemberClient): Promise<OwnStatus> =>
  changeOwnSettings(client, { environmentBackupTarget: true });

export async function leaveNetwork(client: MemberClient): Promise<OwnStatus> {
  await client.call('deleteDestination');
  return readOwnStatus(client);
}

function parseRequest<Schema extends z.ZodType<object>>(schema: Schema, request: unknown): z.infer<Schema> {
  const parsed = schema.safeParse(request);
  if (parsed.success) return parsed.data;
  const problems = parsed.error.issues.map(({ path, message }) => [...path.slice(0, 1), message].join(': '));
  throw new UsageError(`an option is not valid: ${problems.join('; ')}`, 'Correct it. Nothing was sent.');
}

const CHECK_TIMEOUT_MS = 300_000;
const FIRST_POLL_MS = 250;
const MAX_POLL_MS = 5000;

/** Waits for a requested check. If it has not run after five minutes, `checkWanted` is still true in the result. */
export async function waitForOwnCheck(client: MemberClient, requested: OwnStatus): Promise<OwnStatus> {
  const { clock, signal, report } = client;
  const deadline = clock.now().getTime() + CHECK_TIMEOUT_MS;
  let own = requested;
  if (own.status?.checkWanted === true) report({ type: 'progress', message: 'waiting for the check of your bucket' });
  for (let delay = FIRST_POLL_MS; own.status?.checkWanted === true; delay = Math.min(2 * delay, MAX_POLL_MS)) {
    if (clock.now().getTime() >= deadline) break;
    await sleep(delay, undefined, { signal });
    own = await readOwnStatus(client);
  }
  return own;
}

const OwnFile = z.object({
  key: z.string(),
  size: z.int(),
  sha256: z.string(),
  firstBlock: z.int(),
  lastBlock: z.int(),
  /** The number of the manifest that lists the file. */
  manifest: z.int(),
  sealedAt: z.string(),
  /** Whether the operator has recorded its delivery. Only verification shows that the bucket has it. */
  delivered: z.boolean(),
});

export const OwnFiles = z.object({
  chains: z.array(z.object({ node: z.string(), files: z.array(OwnFile) })),
  /** No files are listed for a member that has left. */
  hasLeft: z.boolean(),
});
export type OwnFiles = z.infer<typeof OwnFiles>;

/** Lists the files of the member's chains, oldest first. */
export async function listOwnFiles(
  client: MemberClient,
  { chain }: { readonly chain?: string | undefined } = {},
): Promise<OwnFiles> {
  const { behind, chainFiles, state } = await client.call('getMember');
  const wanted = behind.filter(({ node }) => chain === undefined || node === chain);
  if (chain !== undefined && wanted.length === 0) {
    const names = behind.map(({ node }) => node).join(', ');
    const remedy = names === '' ? 'Leave out --chain.' : `Name one of: ${names}.`;
    throw new UsageError(`${chain} is not one of the chains that you receive`, remedy);
  }
  const chains: OwnFiles['chains'] = [];
  for (const { node, block, manifests: missing } of wanted) {
    const manifests = await readAllManifests(client, node);
    const files = manifests.flatMap(({ seq, sealedAt, files: listed }) =>
      listed.map(({ key, size, sha256, firstBlock, lastBlock }) => {
        const delivered = chainFiles && lastBlock <= (block ?? -1) && seq <= manifests.length - missing;
        return { key, size, sha256, firstBlock, lastBlock, manifest: seq, sealedAt, delivered };
      }),
    );
    chains.push({ node, files });
  }
  return { chains, hasLeft: state === 'left' };
}

async function readAllManifests({ call }: MemberClient, node: string): Promise<HistoryPage['manifests']> {
  const manifests: HistoryPage['manifests'] = [];
  for (let after = 0; ;) {
    const page = await call('getHistory', { query: { node, after: String(after) } });
    manifests.push(...page.manifests);
    if (page.next === null) return manifests;
    if (page.next <= after) throw new MemberApiUnreachable('the API’s file list repeats', 'Tell the operator.');
    after = page.next;
  }
}
