import { isAbsolute } from 'node:path';
import { createStackSetup, renderRemedy } from '../../core/checks/remedy.ts';

/** Advice to choose another config. */
const CHOICE = /\b([Nn]ame (?:the|another)) config\b([^.]*)/g;
/** Every other mention of ours. A node's own is "the config of lightningd", or "the config files". */
const MENTION = /\b([Tt]he|this|your)( changed)? config\b(?! file| of lightningd)/g;

/**
 * Messages are written for a config file, also those that a Lambda has stored. With `--stack` there is none: commands
 * need the stack, and edits go into its app. `file` is the fetched copy, which nobody should edit.
 */
export function adaptToStack(text: string, stack: string | undefined, file = ''): string {
  if (stack === undefined) return text;
  // The network decides only how a setting is named, and a plain text has none.
  return renderRemedy(isAbsolute(file) ? text.replaceAll(file, 'the config') : text, createStackSetup(stack, ''))
    .remedy.replace(CHOICE, (_, verb, rest: string) => `${verb} stack${rest.replace(/--config( FILE)?/, '--stack')}`)
    .replace(MENTION, '$1$2 CDK app');
}
