import { quoteShellArg } from '#core/text/shell-quote.ts';
import { fillSecretFolder } from '#features/restore/shared/secret-files.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { applySignatures, formatHashes, type Move, planMoves } from '#protocols/canton/import/moves.ts';
import { getNamespace, type PresentTopology, readPresentTopology } from '#protocols/canton/import/present-topology.ts';
import {
  formatScript,
  PLAN_FILE,
  SCRIPT_FILE,
  type ScriptParty,
  type ScriptPlan,
} from '#protocols/canton/import/script.ts';
import { type OwnerSignature, parseSignatures } from '#protocols/canton/import/signatures.ts';
import { isCanton37OrLater } from '#protocols/canton/schema.ts';
import { isVettedBySplice } from '#protocols/canton/splice/own-dars.ts';
import { ExportWriter } from '../export/files.ts';
import { type ExportContext, hasVault, openSource, type SourceRequest } from '../export/source.ts';
import { copyExportedContracts, copyScanContracts, isOfSplice, isToHost } from './contracts.ts';
import { type Exported, readExportedDar, readExportIndex, readPartiesText } from './exported.ts';
import type { ImportResult } from './json.ts';

const HASHES_FILE = 'hashes.jsonl';

/** The source is the new participant. */
export interface ImportRequest extends SourceRequest {
  /** The folder of `canton export`. */
  readonly export: string;
  /** The new folder. */
  readonly to: string;
  readonly signatures?: readonly string[];
  readonly scan?: string;
}

/** Writes the hashes that owners must sign, and a console script with the contracts of the parties that can move. */
export function prepareImport(ctx: ExportContext, request: ImportRequest): Promise<ImportResult> {
  const folder = ctx.resolvePath(request.to);
  return fillSecretFolder(folder, async (unfinished) => {
    const exported = await readExportIndex(ctx.resolvePath(request.export));
    const signatures = await readSignatures(ctx, request.signatures ?? []);
    const present = await readNewParticipant(ctx, request, exported);
    const { moves: planned, wrong } = applySignatures(planMoves(exported, present), signatures);

    using writer = new ExportWriter(unfinished);
    const isSplice = await isOfSplice(ctx, exported);
    const { moves, fromScan } = isSplice
      ? await copyScanContracts(ctx, request.scan ?? findScan(ctx, request), planned, writer)
      : { moves: planned, fromScan: 0 };
    const fromExport = await copyExportedContracts(ctx, exported, moves, writer);
    const dars = await copyDars(exported, present, isSplice, writer);

    const hashes = formatHashes(moves);
    const check = `ledgerhold canton commitments --except ${quoteShellArg(exported.participant)} --since`;
    writer.finish({
      [PLAN_FILE]: { participant: present.participant, check, dars, ...planHosting(exported, present, moves, writer) },
      [SCRIPT_FILE]: formatScript(present.schema),
      ...(hashes !== '' && { [HASHES_FILE]: hashes }),
    } satisfies Record<string, ScriptPlan | string>);
    ctx.signal.throwIfAborted();

    return {
      folder,
      from: exported.participant,
      participant: present.participant,
      files: { script: SCRIPT_FILE, ...(hashes !== '' && { hashes: HASHES_FILE }) },
      ...summarizeMoves(moves),
      wrongSignatures: wrong,
      contracts: { fromExport, fromScan },
      dars: dars.length,
    };
  });
}

async function readSignatures(ctx: ExportContext, files: readonly string[]): Promise<OwnerSignature[]> {
  const parsed: OwnerSignature[][] = [];
  for (const file of files) parsed.push(parseSignatures(file, await readPartiesText(ctx.resolvePath(file))));
  return parsed.flat();
}

async function readNewParticipant(
  ctx: ExportContext,
  request: SourceRequest,
  exported: Exported,
): Promise<PresentTopology> {
  const openSql = async (tables: readonly string[]) => {
    const source = await openSource(ctx, request);
    ctx.report({ type: 'progress', message: `reading the topology in ${source.title}` });
    return source.openSql(tables);
  };
  const parties = exported.parties.map(({ party }) => party);
  const present = await readPresentTopology(openSql, exported.participant, parties);

  const { participant, schema, synchronizers } = present;
  if (participant === exported.participant)
    throw new UsageError(
      'this is the database of the old participant',
      'Name the new participant’s database in the config, or give its address with --from-env NAME.',
    );
  if (!isCanton37OrLater(schema))
    throw new UsageError(`${participant} is older than Canton 3.7`, 'Upgrade the new participant.');
  if (!exported.synchronizers.some((old) => synchronizers.some((each) => each.synchronizer === old.synchronizer)))
    throw new UsageError(
      `${participant} has joined none of the export’s synchronizers`,
      'Connect it to them, and run this again.',
    );
  return present;
}

/** Undefined unless the config shows which node's Scan is meant, because its nodes may be on different networks. */
function findScan(ctx: ExportContext, { node }: SourceRequest): string | undefined {
  const nodes = hasVault(ctx) ? (ctx.findConfig()?.config.nodes ?? []) : [];
  const named = nodes.filter(({ name }) => name === (node ?? name));
  const [only, another] = new Set(
    named.flatMap((each) => ('scan' in each && typeof each.scan === 'string' ? each.scan : [])),
  );
  return another === undefined ? only : undefined;
}

/** A DAR is vetted where the old participant had vetted it. A validator vets Splice's own DARs as its network demands. */
async function copyDars(
  exported: Exported,
  { synchronizers }: PresentTopology,
  isSplice: boolean,
  writer: ExportWriter,
): Promise<ScriptPlan['dars']> {
  const dars: ScriptPlan['dars'][number][] = [];
  for (const dar of exported.dars) {
    const file = writer.addDar(dar, await readExportedDar(exported, dar.mainPackage));
    const isLeftToSplice = isSplice && isVettedBySplice(dar.name);
    const vetted = synchronizers.filter(
      ({ vetting }) => !isLeftToSplice && vetting?.instance.includes(dar.mainPackage),
    );
    dars.push({ file, mainPackage: dar.mainPackage, vetOn: vetted.map(({ synchronizer }) => synchronizer) });
  }
  return dars;
}

function planHosting(
  exported: Exported,
  { participant }: PresentTopology,
  moves: readonly Move[],
  { files }: ExportWriter,
): Pick<ScriptPlan, 'synchronizers' | 'parties' | 'others'> {
  const parties = moves.flatMap(toScriptParty);
  const synchronizers = [...new Set(parties.map(({ synchronizer }) => synchronizer))].map((synchronizer) => ({
    synchronizer,
    contracts: files.contracts.find((each) => each.synchronizer === synchronizer)?.file ?? null,
    mark: `ledgerhold/imported-${sha256(Buffer.from(`${exported.participant} ${synchronizer}`)).slice(0, 16)}`,
  }));

  const others = [...Map.groupBy(parties, ({ synchronizer }) => synchronizer)].flatMap(([synchronizer, listed]) => {
    const rest = new Set(exported.parties.map(({ party }) => party)).difference(
      new Set(listed.map(({ party }) => party)),
    );
    return [...rest].map((party) => ({
      party,
      synchronizer,
      isOwn: getNamespace(party) === getNamespace(participant),
    }));
  });
  return { synchronizers, parties, others };
}

function toScriptParty(move: Move): ScriptParty[] {
  const { party, synchronizer } = move;
  if (move.state === 'left-out' || move.state === 'unsigned') return [];
  if (move.state === 'hosted')
    return [{ party, synchronizer, isOwn: move.isOwn, serial: null, permission: null, signed: null }];

  const { serial, permission } = move.hosting;
  const signed = move.state === 'signed' ? move.signed.toString('base64') : null;
  return [{ party, synchronizer, isOwn: move.state === 'own', serial, permission, signed }];
}

function summarizeMoves(moves: readonly Move[]): Pick<ImportResult, 'toHost' | 'hosted' | 'unsigned' | 'leftOut'> {
  const list = (isListed: (move: Move) => boolean) =>
    moves.filter(isListed).map(({ party, synchronizer }) => ({ party, synchronizer }));
  return {
    toHost: list(isToHost),
    hosted: list(({ state }) => state === 'hosted'),
    unsigned: list(({ state }) => state === 'unsigned'),
    leftOut: moves.flatMap((move) =>
      move.state === 'left-out' ? { party: move.party, synchronizer: move.synchronizer, reason: move.reason } : [],
    ),
  };
}
