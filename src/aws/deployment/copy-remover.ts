import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import { CopyNotRemoved, type DatabaseCopy } from '#core/restore/database-copy.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { callAws } from '../clients/translate-error.ts';

const Answer = z.union([z.object({ busy: z.array(z.string()) }), z.object({ errorMessage: z.string() })]);

/** Has the stack's function delete a copy. Resolves to the databases that remain. Rejects with `CopyNotRemoved`. */
export async function invokeCopyRemover(
  functionName: string,
  region: string,
  { node, name, by }: Record<keyof Pick<DatabaseCopy, 'node' | 'name' | 'by'>, string>,
): Promise<readonly string[]> {
  const lambda = createAwsClient(LambdaClient, buildClientOptions(region));
  const payload = Buffer.from(JSON.stringify({ node, removeCopy: { name, by } }));
  const { Payload } = await callAws({ toError: ({ reason }) => new CopyNotRemoved(name, reason) }, () =>
    lambda.send(new InvokeCommand({ FunctionName: functionName, Payload: payload })),
  );

  const answer = Answer.safeParse(tryParseJson(Buffer.from(Payload ?? []).toString('utf8'))).data;
  if (answer !== undefined && 'busy' in answer) return answer.busy;
  throw new CopyNotRemoved(name, answer?.errorMessage ?? `${functionName} gave no answer`);
}
