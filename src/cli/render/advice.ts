import { createStackSetup, PLAIN_SETUP, renderRemedy } from '#core/checks/remedy.ts';
import { MANUAL_FOLDER } from '#features/shared/system/package-root.ts';
import type { RenderAdvice } from '../command.ts';

/** With `stack`, each command names it. On a terminal, each page of the manual gets its full path. */
export function createAdviceRenderer(stack?: string, isTerminal = false): RenderAdvice {
  // The config may not be loaded yet. A stack that comes from a config file has the network in its name.
  const network = /(?:^|\/)Ledgerhold-([^/]+)/.exec(stack ?? '')?.[1] ?? '';
  const setup = stack === undefined ? PLAIN_SETUP : createStackSetup(stack, network);
  return (advice) => renderRemedy(isTerminal ? advice.replace(PAGE, () => `${MANUAL_FOLDER}/`) : advice, setup).remedy;
}

const PAGE = /(?<![\w/.-])docs\/(?=[\w/-]+\.md)/g;
