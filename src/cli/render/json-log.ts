import type { Clock } from '#core/ports.ts';
import { escapeInvisible } from '#core/text/printable.ts';
import { startsWithSubject } from '#core/text/subject.ts';
import type { LogFormat } from '../command.ts';

/** One JSON object a line. A message that starts with the name of one of `nodes` is about that node. */
export const createJsonLogFormat =
  (clock: Clock, nodes: readonly string[] = []): LogFormat =>
  (level, message, fields) => {
    const node = nodes.find((name) => startsWithSubject(message, name));
    return escapeInvisible(JSON.stringify({ time: clock.now().toISOString(), level, node, message, ...fields }));
  };
