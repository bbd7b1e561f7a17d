import { isDeepStrictEqual } from 'node:util';
import { toPublicGenesis } from '#core/chain/public-genesis.ts';
import { MAX_JSON_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { isOlderVersion } from '#core/parsing/versions.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { toTesseraNodeName } from '#protocols/ethereum/payloads.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import type { ImportMethod } from '#protocols/ethereum/restore/import-method.ts';
import { CONSENSUS_CLIENT_ADVICE, describeConsensusClientGap } from '#protocols/ethereum/restore/proof-of-stake.ts';
import { listStorageHazards } from '#protocols/ethereum/restore/storage-hazards.ts';
import { listDamagedGenesisVersions } from '#vault/chain/cited-genesis.ts';
import { readStoredGenesis } from '#vault/chain/genesis.ts';
import { type askClientIfInstalled, describeIncompatibility } from './compatible-client.ts';
import { isParentMissing } from './datadir.ts';
import type { ClientSettings } from './settings.ts';
import type { SurveyedChain } from './survey.ts';

/** What the hazards of a chain's plan depend on. */
export interface HazardFacts {
  readonly ctx: Pick<VaultContext, 'resolvePath'>;
  readonly chain: SurveyedChain;
  readonly isEarlierBranch: boolean;
  readonly settings: ClientSettings;
  /** The network's genesis; undefined if it is unknown. */
  readonly genesis: unknown;
  readonly method: ImportMethod | undefined;
  readonly datadir: string;
  readonly hasTessera: boolean;
  readonly installed: Awaited<ReturnType<typeof askClientIfInstalled>>;
}

/** What a person should know before the restore. None of these makes it refuse. */
export async function listPlanHazards(facts: HazardFacts): Promise<string[]> {
  const { ctx, isEarlierBranch, settings, genesis, method, datadir, hasTessera, installed } = facts;
  const { vault, node, publicKeys } = facts.chain;
  const { client, version, args } = settings;
  const consensusGap = describeConsensusClientGap({ client, clientVersion: version }, genesis);

  const clientHazards = listClientHazards(settings, installed, genesis);
  const storedGenesis = await readStoredGenesis(vault, node, publicKeys);
  const genesisHazards = await listGenesisHazards(settings, storedGenesis?.value.text);

  return [
    ...(isEarlierBranch ? [EARLIER_BRANCH] : []),
    ...clientHazards,
    ...genesisHazards,
    ...(await listDamagedGenesisVersions(vault, node, publicKeys)),
    ...(consensusGap === undefined ? [] : [`${consensusGap}. ${CONSENSUS_CLIENT_ADVICE}`]),
    ...listStorageHazards(client, args),
    ...(isParentMissing(ctx.resolvePath(datadir)) ? [describeMissingParent(datadir)] : []),
    ...CLIENT_COMMANDS[client].hazards,
    ...(client === 'quorum' ? listImportMethodHazards(method) : []),
    ...(hasTessera ? [describeRestorePayloadsFirstHazard(toTesseraNodeName(node))] : []),
  ];
}

/** GoQuorum's hazards that depend on the genesis. */
function listImportMethodHazards(method: ImportMethod | undefined): string[] {
  if (method === undefined) {
    return [
      'The steps by hand fail for some networks, such as those with a validator contract. Give --genesis FILE to get the steps for yours.',
    ];
  }
  if (method.kind === 'running') {
    return [
      `GoQuorum’s command \`import\` cannot restore this chain, because ${method.why}. \`restore apply\` gives the blocks to a running node without peers, by admin_importChain, which is slower.`,
    ];
  }
  if (method.genesis === undefined) return [];
  return [
    'The import needs a genesis with a block period of 1 s. Never skip the last step, which sets the network’s own rules with a second `init`.',
  ];
}

function listClientHazards(
  { client, binary, version: network }: ClientSettings,
  { version, problem }: HazardFacts['installed'],
  genesis: unknown,
): string[] {
  if (problem !== undefined) return [problem];
  const unfit = describeIncompatibility(client, genesis, { binary, version });
  if (unfit !== undefined) return [unfit];
  if (version === undefined || version === (network ?? version)) return [];
  const risk = isOlderVersion(version, network)
    ? 'It may not know the chain’s newest rules'
    : 'An older node may not start on its database';
  return [`${binary} is version ${version}, but the network ran ${network}. ${risk}.`];
}

/** Restore tests use the vault's genesis, so none has tried a file that was edited since the last backup. */
async function listGenesisHazards({ genesis }: ClientSettings, stored: string | undefined): Promise<string[]> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the import refuses a genesis that cannot be read
  const text = genesis === undefined ? '' : await readTextFile(genesis, MAX_JSON_FILE_BYTES).catch(() => '');
  if (stored === undefined || tryParseJson(text) === undefined) return [];
  if (isDeepStrictEqual(JSON.parse(toPublicGenesis(text)), tryParseJson(stored))) return [];
  return [
    `${genesis} differs from the genesis of the last backup. Unless the members have agreed on that change, move the file away, and plan again with the stored one.`,
  ];
}

const describeMissingParent = (datadir: string): string =>
  `The parent folder of ${datadir} did not exist when this plan was made. Mount its disk, or create it, before the restore.`;

const EARLIER_BRANCH =
  'The chain has left this branch. Keep the restored node without peers, unless the members have agreed to go back to it: docs/runbooks/blocks-replaced.md.';

const describeRestorePayloadsFirstHazard = (payloadNodeName: string): string =>
  `The private payloads are in the backups of ${payloadNodeName}: restore them first (\`ledgerhold restore plan --node ${payloadNodeName}\`). Then put Tessera’s keys in place, start it, and set PRIVATE_CONFIG to its socket before the import.`;
