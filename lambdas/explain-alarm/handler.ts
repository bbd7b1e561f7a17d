import { listFailedExecutions } from '#aws/deployment/executions.ts';
import { createLogReader } from '#aws/deployment/logs.ts';
import { openLambdaMessageTopic } from '#aws/deployment/messages.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import { serve } from '../serve.ts';
import { AlarmSite, explainAlarm } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(explainAlarm, run, (env, journal) => {
  const [, , , region = '', account = ''] = env.MESSAGE_TOPIC.split(':');
  return {
    site: AlarmSite.parse(JSON.parse(env.ALARM_SITE)),
    topic: openLambdaMessageTopic(env.MESSAGE_TOPIC),
    journal,
    readLog: createLogReader(),
    listFailedExecutions: (workflow, since) =>
      listFailedExecutions(buildStateMachineArn({ account, region }, workflow), since),
  };
});
