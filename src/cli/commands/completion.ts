import { Argument, type Command } from 'commander';
import * as z from 'zod';
import type { HandlerFactory } from '../command.ts';
import { renderCompletionScript, SHELLS, type Shell } from '../help/completion.ts';

export const CompletionJson = z.object({ shell: z.enum(SHELLS), script: z.string() });

export function define(command: Command, act: HandlerFactory): void {
  command.addArgument(new Argument('<shell>', 'your shell').choices(SHELLS)).action(
    act(async (_cli, _options, [shell]) => {
      const text = renderCompletionScript(command.parent ?? command, shell as Shell);
      const data = { shell, script: `${text.join('\n')}\n` };
      return { exit: 0, code: 'COMPLETION', data, schema: CompletionJson, text, isDocument: true };
    }),
  );
}
