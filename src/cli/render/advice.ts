import { createStackSetup, PLAIN_SETUP, renderRemedy } from '../../core/checks/remedy.ts';
import { MANUAL_FOLDER } from '../../features/shared/package-root.ts';

/**
 * Writes advice for the reader of this command line. Advice is a remedy, or another of our own sentences that can name a
 * command or a page of the manual. It is written for any setup, also when a Lambda stores it. Never pass it data.
 */
export type RenderAdvice = (advice: string) => string;

/** With `stack`, each command names it. On a terminal, each page of the manual gets its full path. */
export function createAdviceRenderer(stack?: string, isTerminal = false): RenderAdvice {
  // The network decides only how a setting is named, and a plain text has none.
  const setup = stack === undefined ? PLAIN_SETUP : createStackSetup(stack, '');
  return (advice) => renderRemedy(isTerminal ? advice.replace(PAGE, () => `${MANUAL_FOLDER}/`) : advice, setup).remedy;
}

const PAGE = /(?<![\w/.-])docs\/(?=[\w/-]+\.md)/g;
