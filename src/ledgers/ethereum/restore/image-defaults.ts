import * as z from 'zod';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { type Asker, askShell, parseAnswer, requireOutput } from '#features/restore/deployment/deployment.ts';
import { DOCKER_ACCESS_REMEDY } from './compose-service.ts';

/** What a container gets from its image, unless its service replaces it. */
export interface ImageDefaults {
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly workingFolder: string;
}

const Words = z.array(z.string()).nullish();
const InspectedImage = z.object({
  Config: z.object({ Entrypoint: Words, Cmd: Words, Env: Words, WorkingDir: z.string().optional() }),
});

/** Reads words of the form NAME=value. */
export const parseVariables = (words: readonly string[]): Record<string, string> =>
  Object.fromEntries(words.map((word) => word.split(/=(.*)/s, 2)));

/** Rejects with `DeploymentUnreadable`, also if the image is missing. */
export async function readImageDefaults(ctx: Asker, image: string): Promise<ImageDefaults> {
  const answer = await askShell(ctx, `docker image inspect ${quoteShellArg(image)}`);
  const output = requireOutput(answer, 'Docker', DOCKER_ACCESS_REMEDY);
  const [{ Config }] = parseAnswer('Docker', () => z.tuple([InspectedImage]).parse(JSON.parse(output)));

  return {
    entrypoint: Config.Entrypoint ?? [],
    command: Config.Cmd ?? [],
    environment: parseVariables(Config.Env ?? []),
    workingFolder: Config.WorkingDir || '/',
  };
}
