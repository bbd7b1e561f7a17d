import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { formatCompose, isStartedDirectly } from '#core/restore/compose-call.ts';
import type { Command } from '#core/restore/plan.ts';
import { findParticipantId } from '#core/sets/absent-identities.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { hasOption, wrapInComposeDir } from '#protocols/canton/splice/disaster/deployment.ts';
import { parseParticipantId } from '#protocols/canton/splice/disaster/participant-ids.ts';

const SETTING = 'canton.participants.participant.parameters.connect-to-synchronizers-on-startup=false';
const OVERRIDE = JSON.stringify({
  services: { participant: { environment: [`ADDITIONAL_CONFIG_OFFLINE=${SETTING}`] } },
});

const NO_AUTH = 'compose-disable-auth.yaml';
/** From Splice 0.11 on. Without it, Canton refuses the empty URL of the keys for its admin API. */
const NO_ADMIN_AUTH = 'compose-disable-participant-admin-api-auth.yaml';

/** `-a`, also among other flags, as in `-wa`. */
const AUTH_FLAG = /\s-[bgklwBEGM]*a/;

/**
 * Splice's `start.sh` can neither start only the participant nor add a setting, so this calls Compose itself, with the
 * setting on its standard input. The usual start replaces that container. Undefined for any other deployment.
 */
export function buildComposeOfflineStart({ deployment, composeEnvironment, sets }: RecoveredNode): Command | undefined {
  const { compose } = deployment;
  if (compose === undefined || isStartedDirectly(compose)) return undefined;

  const files = [...(compose.files ?? ['compose.yaml', ...(AUTH_FLAG.test(compose.start) ? [] : [NO_AUTH])])];
  const hasAdminAuth = existsSync(join(compose.dir, NO_ADMIN_AUTH));
  const uses = (file: string) => files.some((each) => each.endsWith(file));
  const isAdminApiOpen = uses(NO_AUTH) || hasOption(compose.start, '--disable-participant-admin-api-auth');
  if (hasAdminAuth && isAdminApiOpen && !uses(NO_ADMIN_AUTH)) files.push(NO_ADMIN_AUTH);

  // From Splice 0.11 on, the participant's own settings have its name, which `start.sh` exports.
  const id = findParticipantId(sets[0]?.manifest.facts);
  const variables = {
    ...composeEnvironment,
    ...(hasAdminAuth && id && { PARTICIPANT_IDENTIFIER: parseParticipantId(id).name }),
  };

  const start = formatCompose({ ...compose, files: [...files, '-'] }, 'up -d participant', variables);
  const token =
    hasAdminAuth && !uses(NO_ADMIN_AUTH)
      ? ' Its admin API needs a token of ADMIN_API_USER for the audience PARTICIPANT_ADMIN_API_AUTH_AUDIENCE, as in .env, so give one to your console.'
      : '';
  return {
    run: wrapInComposeDir(compose, `echo ${quoteShellArg(OVERRIDE)} | ${start}`),
    why: `start only the participant, unconnected.${token} Canton 3.4 lacks this setting: there, leave it out, and block the way to the sequencers instead`,
  };
}
