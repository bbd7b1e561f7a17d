"""Gives MiniStack's RDS instances data and time. Clusters stay records.

Each instance is a PostgreSQL server, and a snapshot is a base backup. Every change passes through the state that RDS
reports for it, and other changes are refused meanwhile. The log lags, and a point-in-time restore replays it.
"""

import contextvars
import datetime
import json
import re
import threading
import time
import traceback
import uuid
from pathlib import Path

from ministack.core.responses import get_account_id, get_region
from ministack.services import rds
from ministack.services.cloudformation import provisioners
from rds_network import publish_routes
from rds_server import Server, create_empty_data

# The actions that change only the records.
RECORDS = dict(rds._ACTION_MAP)
create_snapshot_record = rds._create_snapshot_internal
format_instance_record = rds._instance_xml
create_stack_record, delete_stack_record = provisioners._rds_db_instance_create, provisioners._rds_db_instance_delete
SNAPSHOT_LOCK = threading.Lock()


def read_timing(name):
    """A test may change the file at any time."""
    return json.loads(Path("rds-timing.json").read_text())[name]


def pass_through(record, state, work=lambda: None):
    """Keeps an instance or a snapshot in `state`, and does `work` at the end of it."""
    field = "DBInstanceStatus" if "DBInstanceStatus" in record else "Status"
    record[field] = state

    def finish():
        start = time.monotonic()
        while time.monotonic() - start < read_timing("stateSeconds"):
            time.sleep(0.1)
        try:
            work()
            publish_routes()
            record[field] = "available"
        except Exception:
            traceback.print_exc()
            record[field] = "failed"

    # The context has the caller's account and Region.
    threading.Thread(target=contextvars.copy_context().run, args=[finish], daemon=True).start()


def find_instance(parameters, name="DBInstanceIdentifier"):
    return rds._resolve_instance(rds._p(parameters, name))


def start_server(instance, server):
    """As in RDS, the endpoint follows from the name. No resolver knows the domain."""
    host = f"{instance['DBInstanceIdentifier']}.{get_account_id()}.{get_region()}.rds.invalid"
    server.start(host)
    instance["Endpoint"]["Address"] = host
    instance["_server"] = server


def start_log(instance):
    instance["_log"] = {"backup": instance["_server"].back_up(), "start": time.time()}


def read_log_window(instance):
    if "_log" not in instance or instance["BackupRetentionPeriod"] == 0:
        return None
    start = instance["_log"]["start"]
    instance["_log"]["end"] = max(instance["_log"].get("end", start), time.time() - read_timing("logLagSeconds"))
    return start, instance["_log"]["end"]


def read_status(instance):
    """RDS backs up a restored instance at once, unless it has no automated backups. The instance answers meanwhile."""
    since = instance.get("_first_backup_since")
    if since is not None and time.monotonic() - since >= read_timing("firstBackupSeconds"):
        instance.pop("_first_backup_since", None)
    is_backing_up = instance["DBInstanceStatus"] == "available" and "_first_backup_since" in instance
    return "backing-up" if is_backing_up else instance["DBInstanceStatus"]


def format_instance(instance, *args, **kwargs):
    window = read_log_window(instance)
    latest = window and rds._format_time(window[1])
    xml = format_instance_record({**instance, "DBInstanceStatus": read_status(instance), "LatestRestorableTime": latest}, *args, **kwargs)
    if window is None:
        xml = re.sub("<LatestRestorableTime>.*</LatestRestorableTime>", "", xml)
    if instance["DBInstanceStatus"] == "creating":
        xml = re.sub("(?s)<Endpoint>.*</Endpoint>", "", xml)
    return xml


def respond(action, instance):
    return rds._single_instance_response(f"{action}Response", f"{action}Result", instance)


def create_server(instance, database):
    start_server(instance, Server(create_empty_data()))
    instance["DBName"] = database
    instance["_server"].create_master(instance["MasterUsername"], instance["_MasterUserPassword"], database)
    start_log(instance)


def delete_server(instance):
    if instance is not None and "_server" in instance:
        instance.pop("_server").delete()
        publish_routes()


def create_in_stack(logical_id, properties, stack_name):
    name, _ = create_stack_record(logical_id, properties, stack_name)
    instance = rds._instances[name]
    create_server(instance, properties.get("DBName", ""))
    publish_routes()
    return name, provisioners._rds_db_instance_attrs(instance)


def delete_from_stack(name, properties):
    delete_server(rds._instances.get(name))
    delete_stack_record(name, properties)


def create_instance(parameters):
    answer = RECORDS["CreateDBInstance"](parameters)
    if answer[0] != 200:
        return answer
    instance = find_instance(parameters)
    pass_through(instance, "creating", lambda: create_server(instance, rds._p(parameters, "DBName")))
    return respond("CreateDBInstance", instance)


def take_snapshot(name, instance):
    """Also takes final snapshots, so the data is copied before it returns."""
    snapshot = create_snapshot_record(name, instance)
    snapshot["Status"] = "creating"
    snapshot["_retention"] = instance["BackupRetentionPeriod"]
    snapshot["_backup"] = instance["_server"].back_up()
    pass_through(snapshot, "creating")
    return snapshot


def create_snapshot(parameters, instance):
    answer = RECORDS["CreateDBSnapshot"](parameters)
    if answer[0] == 200:
        pass_through(instance, "backing-up")
    return answer


def copy_snapshot(parameters):
    answer = RECORDS["CopyDBSnapshot"](parameters)
    if answer[0] == 200:
        pass_through(rds._snapshots[rds._p(parameters, "TargetDBSnapshotIdentifier")], "copying")
    return answer


def restore_snapshot(parameters, action="RestoreDBInstanceFromDBSnapshot", prepare=lambda server: None):
    snapshot = rds._snapshots.get(rds._p(parameters, "DBSnapshotIdentifier"))
    if snapshot is not None and snapshot["Status"] != "available":
        return rds._error("InvalidDBSnapshotState", f"The snapshot is {snapshot['Status']}.", 400)
    answer = RECORDS["RestoreDBInstanceFromDBSnapshot"](parameters)
    if answer[0] != 200:
        return answer
    instance = find_instance(parameters)
    instance["BackupRetentionPeriod"] = int(rds._p(parameters, "BackupRetentionPeriod") or snapshot.get("_retention", 1))
    instance["Endpoint"]["Port"] = int(rds._p(parameters, "Port") or snapshot["Port"])
    instance["DBSubnetGroup"] = rds._subnet_groups.get(rds._p(parameters, "DBSubnetGroupName"), instance["DBSubnetGroup"])

    def restore():
        server = Server(snapshot["_backup"])
        prepare(server)
        start_server(instance, server)
        start_log(instance)
        if instance["BackupRetentionPeriod"] > 0:
            instance["_first_backup_since"] = time.monotonic()

    pass_through(instance, "creating", restore)
    return respond(action, instance)


def restore_to_point_in_time(parameters):
    source = find_instance(parameters, "SourceDBInstanceIdentifier") or find_instance(parameters, "SourceDbiResourceId")
    if source is None:
        return rds._error("DBInstanceNotFound", "The source instance was not found.", 404)
    window = read_log_window(source)
    if window is None:
        return rds._error("PointInTimeRestoreNotEnabled", "The source instance has no automated backups.", 400)
    earliest, latest = (parse_time(rds._format_time(each)) for each in window)
    target = latest if rds._p(parameters, "UseLatestRestorableTime") == "true" else parse_time(rds._p(parameters, "RestoreTime"))
    if not earliest <= target <= latest:
        return rds._error("InvalidRestoreFault", f"The restore time must be from {earliest} to {latest}.", 400)
    automated = f"rds:{uuid.uuid4()}"
    create_snapshot_record(automated, source).update(
        SnapshotType="automated", _backup=source["_log"]["backup"], _retention=source["BackupRetentionPeriod"]
    )
    names = {"DBSnapshotIdentifier": [automated], "DBInstanceIdentifier": parameters["TargetDBInstanceIdentifier"]}
    try:
        return restore_snapshot(
            {**parameters, **names},
            "RestoreDBInstanceToPointInTime",
            lambda server: server.set_recovery_target(source["_server"], target),
        )
    finally:
        del rds._snapshots[automated]


def parse_time(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00"))


def describe_automated_backups(parameters):
    action = "DescribeDBInstanceAutomatedBackups"
    instance = find_instance(parameters)
    window = instance and read_log_window(instance)
    if window is None:
        return RECORDS[action](parameters)
    earliest, latest = map(rds._format_time, window)
    backups = f"""<DBInstanceAutomatedBackups><DBInstanceAutomatedBackup>
        <DbiResourceId>{instance["DbiResourceId"]}</DbiResourceId>
        <RestoreWindow><EarliestTime>{earliest}</EarliestTime><LatestTime>{latest}</LatestTime></RestoreWindow>
    </DBInstanceAutomatedBackup></DBInstanceAutomatedBackups>"""
    return rds._xml(200, f"{action}Response", f"<{action}Result>{backups}</{action}Result>")


def modify_instance(parameters, instance):
    name, password = rds._p(parameters, "NewDBInstanceIdentifier"), rds._p(parameters, "MasterUserPassword")
    if name in rds._instances:
        return rds._error("DBInstanceAlreadyExists", f"DBInstance {name} already exists.", 400)

    def modify():
        server = instance["_server"]
        RECORDS["ModifyDBInstance"]({**parameters, "MasterUserPassword": [""]})
        if password:
            server.set_password(instance["MasterUsername"], password)
        if name:
            instance["DBInstanceStatus"] = "rebooting"
            server.stop()
            start_server(instance, server)

    state = "resetting-master-credentials" if password else "modifying"
    pass_through(instance, "renaming" if name else state, modify)
    return respond("ModifyDBInstance", instance)


def delete_instance(parameters, instance):
    if instance.get("DeletionProtection"):
        return RECORDS["DeleteDBInstance"](parameters)

    def delete():
        RECORDS["DeleteDBInstance"](parameters)
        delete_server(instance)

    pass_through(instance, "deleting", delete)
    return respond("DeleteDBInstance", instance)


def require_available(change):
    def change_or_refuse(parameters):
        instance = find_instance(parameters)
        if instance is None:
            return rds._error("DBInstanceNotFound", f"DBInstance {rds._p(parameters, 'DBInstanceIdentifier')} not found.", 404)
        may_skip_backup = change is delete_instance or (change is modify_instance and read_timing("modifiesDuringBackup"))
        status = instance["DBInstanceStatus"] if may_skip_backup else read_status(instance)
        if status != "available":
            return rds._error("InvalidDBInstanceState", f"The instance is {status}.", 400)
        return change(parameters, instance)

    return change_or_refuse


def one_at_a_time(action):
    """RDS creates a snapshot together with its tags. MiniStack adds them after `take_snapshot` has copied the data."""

    def wait_and_act(parameters):
        with SNAPSHOT_LOCK:
            return action(parameters)

    return wait_and_act


rds._instance_xml = format_instance
rds._create_snapshot_internal = take_snapshot
rds._ACTION_MAP.update(
    CreateDBInstance=create_instance,
    ModifyDBInstance=require_available(modify_instance),
    DeleteDBInstance=require_available(delete_instance),
    CreateDBSnapshot=one_at_a_time(require_available(create_snapshot)),
    DescribeDBSnapshots=one_at_a_time(RECORDS["DescribeDBSnapshots"]),
    CopyDBSnapshot=copy_snapshot,
    RestoreDBInstanceFromDBSnapshot=restore_snapshot,
    RestoreDBInstanceToPointInTime=restore_to_point_in_time,
    DescribeDBInstanceAutomatedBackups=describe_automated_backups,
)
# A replacement calls these two by name.
provisioners._rds_db_instance_create, provisioners._rds_db_instance_delete = create_in_stack, delete_from_stack
provisioners._RESOURCE_HANDLERS["AWS::RDS::DBInstance"].update(create=create_in_stack, delete=delete_from_stack)
