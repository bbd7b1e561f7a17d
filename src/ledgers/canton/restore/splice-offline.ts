import { formatCompose, isStartedDirectly } from '#core/restore/compose-call.ts';
import type { Command } from '#core/restore/plan.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { hasOption, wrapInComposeDir } from '#protocols/canton/splice/disaster/deployment.ts';

const SETTING = 'canton.participants.participant.parameters.connect-to-synchronizers-on-startup=false';
const OVERRIDE = JSON.stringify({
  services: { participant: { environment: [`ADDITIONAL_CONFIG_OFFLINE=${SETTING}`] } },
});

/**
 * Splice's `start.sh` can neither start only the participant nor add a setting, so this calls Compose itself, with the
 * setting on its standard input. The usual start replaces that container. Undefined for any other deployment.
 */
export function buildComposeOfflineStart({ deployment, composeEnvironment }: RecoveredNode): Command | undefined {
  const { compose } = deployment;
  if (compose === undefined || isStartedDirectly(compose)) return undefined;

  // As `start.sh` does, unless it gets `-a`.
  const usualFiles = ['compose.yaml', ...(hasOption(compose.start, '-a') ? [] : ['compose-disable-auth.yaml'])];
  const files = [...(compose.files ?? usualFiles), '-'];
  const start = formatCompose({ ...compose, files }, 'up -d participant', composeEnvironment);
  return {
    run: wrapInComposeDir(compose, `echo ${quoteShellArg(OVERRIDE)} | ${start}`),
    why: 'start only the participant, unconnected. Canton 3.4 lacks this setting: there, leave it out, and block the way to the sequencers instead',
  };
}
