import type { Clock } from '../../core/ports.ts';

const MINUTE_MS = 60_000;

/** Like `ask`, but the answer for a key is used for a minute. */
export function rarely<Rest extends unknown[], Answer>(
  clock: Clock,
  ask: (key: string, ...rest: Rest) => Promise<Answer>,
): (key: string, ...rest: Rest) => Promise<Answer> {
  const answers = new Map<string, { readonly at: number; readonly answer: Promise<Answer> }>();
  return (key, ...rest) => {
    const now = clock.now().getTime();
    const known = answers.get(key);
    if (known !== undefined && now < known.at + MINUTE_MS) return known.answer;
    const answer = ask(key, ...rest);
    answers.set(key, { at: now, answer });
    return answer;
  };
}
