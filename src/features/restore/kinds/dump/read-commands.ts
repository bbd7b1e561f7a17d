import { DUMP } from '#core/kinds/dump.ts';
import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import type { VaultContext } from '#features/shared/context.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import { formatExtractComponentCommand } from '../../shared/commands.ts';
import { isCustomDump } from '../../shared/open-artifact.ts';

const TABLE_OPTIONS = '--table TABLE --strict-names --no-owner --no-acl --file table.part';

/** `pg_restore` also succeeds for a view or a partitioned table, and writes none of its rows. */
const HAS_DATA = "grep -q '^COPY ' table.part";

/** For each dump of a backup, the line that extracts the table `TABLE`. A plain dump can only be extracted whole. */
export function listDumpCommands(
  ctx: VaultContext,
  vault: Vault,
  set: VerifiedSet,
  identity: string | undefined,
): { component: string; command: string }[] {
  const formatExtraction = (component: string, { encodings }: Artifact, file: string): string =>
    formatExtractComponentCommand(ctx, { vault, set: set.report.set, component, file, encodings, identity });

  const dumps = set.proof.artifacts.filter(({ artifact }) => getKindOfArtifact(artifact) === DUMP);
  return dumps.map(({ component, artifact }) => {
    if (!isCustomDump(artifact))
      return { component, command: formatExtraction(component, artifact, `${component}.sql`) };

    // Damage may show only after `pg_restore` has succeeded, so the file gets its name last.
    const extraction = `${formatExtraction(component, artifact, '-')} | pg_restore ${TABLE_OPTIONS}`;
    return {
      component,
      command: `(set -o pipefail; umask 077; ${extraction} && ${HAS_DATA} && mv table.part table.sql)`,
    };
  });
}
