"""Runs the program of a Fargate task as a local process, with its task role and its security groups. No container is used.

A service's tasks are only records, and no service has autoscaling.
"""

import json
import os
import subprocess
from contextvars import ContextVar
from pathlib import Path

from ministack import app
from ministack.core import iam_actions, iam_evaluator, router
from ministack.core.lambda_runtime import execution_credentials
from ministack.core.responses import get_account_id, get_region, json_response
from ministack.services import ecs
from rds_network import BUNDLE, PRELOAD

ecs._get_docker = lambda: None
run_task = ecs._ACTION_MAP["RunTask"]


def start_program(request):
    definition = ecs._task_defs[ecs._resolve_td_key(request["taskDefinition"])]
    (container,) = definition["containerDefinitions"]
    (override,) = request["overrides"]["containerOverrides"]
    # The image's tag is the hash of its asset, which `cdk` has written into the emulator's folder.
    program = Path.cwd() / "cdk.out" / f"asset.{container['image'].rsplit(':', 1)[1]}" / "index.mjs"
    gateway = f"{'https' if os.environ.get('USE_SSL') else 'http'}://127.0.0.1:{os.environ['GATEWAY_PORT']}"
    # MiniStack opens a session of a service's role only for a Lambda.
    function_arn = f"arn:aws:lambda:{get_region()}:{get_account_id()}:function:task"
    environment = {
        **{name: os.environ[name] for name in ("PATH", "TMPDIR", "AWS_REGION", "EMULATOR_ROUTES")},
        **{each["name"]: each["value"] for each in container["environment"] + override["environment"]},
        **execution_credentials({"Role": definition["taskRoleArn"], "FunctionArn": function_arn, "FunctionName": "task"}),
        "AWS_ENDPOINT_URL": gateway,
        "AWS_EC2_METADATA_DISABLED": "true",
        "NODE_EXTRA_CA_CERTS": str(BUNDLE),
        "RDS_CA_FILE": str(BUNDLE),
        "NODE_OPTIONS": f"--import={PRELOAD}",
        "EMULATOR_SECURITY_GROUPS": ",".join(request["networkConfiguration"]["awsvpcConfiguration"]["securityGroups"]),
    }
    subprocess.Popen(["node", str(program)], env=environment, stdin=subprocess.DEVNULL)


def run_task_with_program(request):
    answered = run_task(request)
    if answered[0] == 200:
        start_program(request)
    return answered


ecs._ACTION_MAP["RunTask"] = run_task_with_program

AUTOSCALING = "application-autoscaling"


async def answer_without_targets(_method, _path, headers, _body, _query):
    if not headers["x-amz-target"].endswith(".DescribeScalableTargets"):
        raise NotImplementedError(headers["x-amz-target"])
    return json_response({"ScalableTargets": []})


router.SERVICE_PATTERNS[AUTOSCALING] = {"target_prefixes": ["AnyScaleFrontendService."]}
iam_actions.SERVICE_TO_IAM_NAMESPACE[AUTOSCALING] = AUTOSCALING
app.SERVICE_HANDLERS[AUTOSCALING] = answer_without_targets

resource_of = iam_actions.extract_resource_arn
resolve_condition_key = iam_evaluator._resolve_condition_key
cluster = ContextVar("cluster", default=None)


def to_ecs_arn(kind, name):
    if name is None or name.startswith("arn:"):
        return name
    return f"arn:aws:ecs:{get_region()}:{get_account_id()}:{kind}/{name}"


def find_service_arn(request):
    name = request.get("service") or next(iter(request.get("services", [])), None)
    return request.get("resourceArn") or to_ecs_arn(f"service/{request.get('cluster', '').rsplit('/', 1)[-1]}", name)


def resource_of_task_or_image(service, method, path, headers, body, query, region, account):
    """IAM decides by the service, the task, its definition or the repository, where MiniStack asks about the cluster or everything."""
    request = json.loads(body or "{}") if service in ("ecs", "ecr") else {}
    cluster.set(to_ecs_arn("cluster", request.get("cluster")))
    repositories = [f"arn:aws:ecr:{region}:{account}:repository/{name}" for name in request.get("repositoryNames", [])]
    named = request.get("taskDefinition") or next(iter(request.get("tasks", repositories)), None)
    return find_service_arn(request) or named or resource_of(service, method, path, headers, body, query, region, account)


iam_actions.extract_resource_arn = resource_of_task_or_image
iam_evaluator._resolve_condition_key = lambda key, ctx: (
    cluster.get() if key.lower() == "ecs:cluster" else resolve_condition_key(key, ctx)
)
