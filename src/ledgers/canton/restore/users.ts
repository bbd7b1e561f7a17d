import * as z from 'zod';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { formatSetId } from '#core/names.ts';
import { assertValidSet } from '#features/restore/shared/planned-set.ts';
import { findNewestUsableSet } from '#features/restore/survey/choose-set.ts';
import type { ComponentSource } from '#features/restore/survey/open-component.ts';
import { requireNamedOrOnlyNode, UnknownNode } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import { withRecording } from '#features/shared/evidence/recording.ts';
import type { Json } from '#features/shared/json.ts';
import { createNodePorts } from '#features/shared/ledgers/ledger-ports.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { parseUsersDocument, UsersDocument } from '#protocols/canton/canton-users/document.ts';
import { createLedgerApi } from '#protocols/canton/canton-users/ledger-api.ts';
import { type RestoreUsersResult, restoreMissingResources } from '#protocols/canton/canton-users/restore-users.ts';
import type { CantonUsersNode } from '#protocols/canton/canton-users/schema.ts';
import { getProtocol } from '#protocols/registry.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';
import { loadCheckedSet, type VerifiedSet, type VerifySetOptions } from '#vault/verify/verified-set.ts';
import { readExportedUsers } from '../import/exported.ts';
import { findCaptureBeforeRestore } from './users/captures.ts';

export interface RestoreUsersRequest extends ComponentSource {
  /** Default: the last capture before the participant was restored. */
  readonly set?: string;
  /** The folder of `canton export`, whose users a new participant gets. */
  readonly export?: string;
  readonly dryRun?: boolean;
  /** Before Canton 3.6: the operator confirms that the participant has caught up, so that parties are created too. */
  readonly caughtUp?: boolean;
}

export interface RestoredUsers extends RestoreUsersResult {
  readonly status: 'PREVIEWED' | 'USERS_RESTORED' | 'USERS_MISSING';
  /** The backup, or the export's folder. */
  readonly set: string;
  readonly capturedAt: string;
  readonly ledgerApi: string;
  readonly dryRun: boolean;
}

/** Creates the users, rights, identity providers and parties that a restored participant is missing. */
export async function restoreUsers(ctx: Context, request: RestoreUsersRequest): Promise<RestoredUsers> {
  const node = requireCantonUsersNode(ctx.config, request.node);
  const { dryRun = false, caughtUp = false, export: folder } = request;
  if (folder !== undefined && request.set !== undefined)
    throw new UsageError('the users have only one source', 'Give either --export or --set.');
  const { set, users } =
    folder === undefined
      ? await readCapturedUsers(ctx, node.name, request)
      : { set: folder, users: await readExportedUsers(ctx.resolvePath(folder)) };

  const ports = createNodePorts(ctx, () => ctx.clock.now(), ctx.signal);
  const result = await restoreMissingResources(createLedgerApi(node, ports), users, {
    dryRun,
    caughtUp,
    isExport: folder !== undefined,
    now: ports.now,
  });
  const status = dryRun ? 'PREVIEWED' : result.failed.length === 0 ? 'USERS_RESTORED' : 'USERS_MISSING';
  return { status, ...result, set, capturedAt: users.at, ledgerApi: node.ledgerApi, dryRun };
}

async function readCapturedUsers(
  ctx: Context,
  node: string,
  request: RestoreUsersRequest,
): Promise<{ readonly set: string; readonly users: UsersDocument }> {
  const vault = await ctx.openVault();
  const options = { vault, publicKeys: await ctx.readTrustedKeys(), lookupProtocol: getProtocol, signal: ctx.signal };
  const capture =
    request.set === undefined
      ? await choosePreRestoreUsersCapture(ctx, node, options)
      : (await requireSetBySelector(vault, request.set, node)).manifest.value;
  const set = await loadCheckedSet(capture.node, capture.seq, options);

  const read = (each: Context) => readVerifiedUsers(each, set, request.identity);
  const users = await (request.dryRun === true ? read(ctx) : withRecording(ctx, 'restore users', read));
  return { set: set.report.set, users };
}

/** Chooses the newest capture from before the participant's restore. Later ones are missing what the restore lost. */
async function choosePreRestoreUsersCapture(
  ctx: Context,
  node: string,
  options: VerifySetOptions,
): Promise<{ readonly node: string; readonly seq: number }> {
  const now = ctx.clock.now();
  const warn = (message: string) => ctx.report({ type: 'warning', message });
  const before = await findCaptureBeforeRestore(options.vault, ctx.config, node, now.toISOString(), warn);
  if (before !== undefined) {
    const chosen = `${formatSetId(node, before.capture.seq)} is the last backup before the participant was restored`;
    const message = `${chosen}, at ${before.restoredAt}. To take a later one, name it with --set.`;
    ctx.report({ type: 'progress', message });
  }
  return findNewestUsableSet(node, now, { ...options, upTo: before?.capture.seq, warn });
}

const Lines = z.array(z.string());

export const RestoredUsersJson = z.object({
  missing: UsersDocument.omit({ format: true, participant: true, at: true }).extend({
    rights: UsersDocument.shape.users,
  }),
  created: Lines,
  failed: Lines,
  byHand: Lines,
  differs: Lines,
  set: z.string(),
  capturedAt: z.string(),
  ledgerApi: z.string(),
  dryRun: z.boolean(),
});

export const toRestoredUsersJson = ({ status: _, ...fields }: RestoredUsers): Json<typeof RestoredUsersJson> => fields;

/** The node of the config with the participant's JSON Ledger API. Throws `UnknownNode`. */
export function requireCantonUsersNode(config: Config, name: string | undefined): CantonUsersNode {
  const nodes = config.nodes.filter(({ protocol }) => protocol === 'canton-users');
  if (nodes.length === 0) {
    throw new UnknownNode(
      'the config has no node of protocol canton-users',
      'Add one with the `ledgerApi` of the participant: docs/protocols/canton.md.',
    );
  }
  const node = requireNamedOrOnlyNode({ ...config, nodes }, name);
  if (!isSetNode(node)) throw new TypeError('a canton-users node cannot be a chain');
  return node as CantonUsersNode;
}

/** Reads the users document of a verified set. Rejects with `SetNotSound` or `UsersDamaged`. */
async function readVerifiedUsers(ctx: Context, set: VerifiedSet, identity: string | undefined): Promise<UsersDocument> {
  const vault = await ctx.openVault();
  assertValidSet(set);
  const [captured] = set.proof.artifacts;
  if (captured === undefined) throw new TypeError(`${set.report.set} has no file`);
  const decrypt = await openDecryption(ctx, identity);
  const bytes = Buffer.concat(await Array.fromAsync(openDecodedArtifactStream(vault, captured.artifact, decrypt)));
  return parseUsersDocument(bytes);
}
