"""Every report, condition and option of sreport(1), on one history that is planted in both systems.

Slurm gets the records through SQL and rolls them up; Muster imports them. The accounts are

    root - research - vision - video
         |          - speech
         - ops"""
import calendar

BEGIN = calendar.timegm((2019, 3, 1, 0, 0, 0))
HOUR = 3600
MONTH = "start=2019-03-01 end=2019-04-01"
UIDS = {"root": 0, "alice": 2001, "bob": 2002, "carol": 2003, "dave": 2004}
GPU_TYPES = {"n1": "a100", "n2": "a100", "n3": "v100", "n4": "v100"}
# User, account, QOS, partition, WCKey, nodes, CPUs and GPUs of each node, and the hours from BEGIN to submission, start and end.
JOBS = [
    ("alice", "vision", "normal", "main", "sight", "n1", 2, 2, 1, 2, 12),
    ("alice", "vision", "high", "main", "sight", "n3", 4, 1, 3, 3, 6.5),
    ("alice", "speech", "cheap", "short", "sound", "n2", 1, 1, 20, 22, 49.25),
    ("bob", "video", "normal", "main", "sight", "n1 n2", 4, 2, 50, 55, 75),
    ("bob", "video", "cheap", "main", "misc", "n4", 2, 0, 60, 60, 61.01),
    ("bob", "research", "high", "short", "sound", "n3 n4", 3, 2, 80, 81, 83),
    ("bob", "vision", "normal", "main", "misc", "n2", 1, 0, 90, 90, 90.5),
    ("carol", "speech", "normal", "main", "sound", "n3", 4, 2, 100, 104, 204),
    ("dave", "ops", "normal", "short", "misc", "n1", 1, 0, 300, 300, 307),
    ("root", "root", "normal", "main", "misc", "n4", 1, 0, 310, 310, 311),
    ("carol", "speech", "high", "main", "sound", "n1", 2, 1, -9, -5, 1),  # begins in February
    ("alice", "vision", "cheap", "main", "sight", "n4", 4, 2, 730, 740, 750),  # ends in April
]

SETUP = """nodes 2 Sockets=2 CoresPerSocket=2 ThreadsPerCore=1 RealMemory=4000 Gres=gpu:a100:2
nodes 2 Sockets=2 CoresPerSocket=2 ThreadsPerCore=1 RealMemory=4000 Gres=gpu:v100:2
conf AccountingStorageTRES=gres/gpu,gres/gpu:a100,gres/gpu:v100
conf TrackWCKey=yes
conf PartitionName=short Nodes=ALL
dbd-conf TrackWCKey=yes
accounts none
file history.sql
  %s
file history.txt
  %s
shell plant() { if [ -e /tmp/cluster/slurmdbd.conf ]; then mariadb --no-defaults slurm_acct_db </tmp/cluster/history.sql &&
    sacctmgr -i rollup 2019-02-01 2019-05-01; else tr '|' '\\037' </tmp/cluster/history.txt >jobs && muster import slurm --jobs jobs; fi; }

== setup
sacctmgr -i add qos high UsageFactor=2 >/dev/null; sacctmgr -i add qos cheap UsageFactor=0.25 >/dev/null
for words in research,ops 'vision,speech parent=research' 'video parent=vision'; do sacctmgr -i add account $words >/dev/null; done
for words in 'alice account=vision,speech' 'bob account=research,video,vision' 'carol account=speech' 'dave account=ops'; do
  sacctmgr -i add user $words qos=normal,high,cheap >/dev/null; done
sacctmgr -i add user alice,bob,carol,dave,root wckey=sight,sound,misc >/dev/null
plant >/dev/null 2>&1
sacct -aXnP -S 2019-01-01 -E 2020-01-01 -o jobid,user,account,qos,partition,wckey,start,end,alloccpus | sort -n
"""


def tres_of(nodes, cpus, gpus):
    count = len(nodes)
    tres = {"billing": count * (cpus + 10 * gpus), "cpu": count * cpus}
    if gpus:
        tres.update({"gres/gpu": count * gpus, "gres/gpu:" + GPU_TYPES[nodes[0]]: count * gpus})
    return {**tres, "mem": count * cpus * 100, "node": count}


def tres_sql(tres):
    """The form in which slurmdbd stores TRES: ID=COUNT,..."""
    parts = ["(select concat(id, '=%d') from tres_table where concat_ws('/', type, nullif(name, '')) = '%s')" % (count, name)
             for name, count in tres.items()]
    return "concat_ws(',', %s)" % ", ".join(parts)


def history():
    """(SQL for slurmdbd, an export for Muster)"""
    capacity = {"cpu": 16, "mem": 16000, "billing": 16, "gres/gpu": 8, "gres/gpu:a100": 4, "gres/gpu:v100": 4}
    sql = ["insert into testbed_event_table (time_start, time_end, node_name, cluster_nodes, reason, tres) "
           "values (%d, %d, '', 'n[1-4]', '', %s);" % (BEGIN - 28 * 24 * HOUR, BEGIN + 61 * 24 * HOUR, tres_sql(capacity))]
    export = ["JobID|JobIDRaw|Cluster|User|UID|GID|Account|Partition|QOS|WCKey|State|ExitCode|Submit|Eligible|Start|End|Suspended|"
              "Timelimit|NodeList|ReqTRES|AllocTRES|JobName|"]
    for job, (user, account, qos, partition, wckey, nodes, cpus, gpus, *hours) in enumerate(JOBS, 1):
        nodes, uid = nodes.split(), UIDS[user]
        submit, start, end = (BEGIN + round(hour * HOUR) for hour in hours)
        tres = tres_of(nodes, cpus, gpus)
        node_list = nodes[0] if len(nodes) == 1 else "n[%s-%s]" % (nodes[0][1:], nodes[-1][1:])
        columns = {
            "id_job": job, "job_name": "'job'", "account": repr(account), "`partition`": repr(partition), "wckey": repr(wckey),
            "id_assoc": "(select id_assoc from testbed_assoc_table where user = %r and acct = %r)" % (user, account),
            "id_qos": "(select id from qos_table where name = %r)" % qos,
            "id_wckey": "coalesce((select id_wckey from testbed_wckey_table where user = %r and wckey_name = %r), 0)" % (user, wckey),
            "id_user": uid, "id_group": uid, "id_resv": 0, "het_job_id": 0, "het_job_offset": 0xfffffffe, "state_reason_prev": 0,
            "cpus_req": tres["cpu"], "nodes_alloc": len(nodes), "nodelist": repr(node_list), "priority": 1, "state": 3,
            "node_inx": "'%d-%d'" % (int(nodes[0][1:]) - 1, int(nodes[-1][1:]) - 1), "timelimit": 14400,
            "time_submit": submit, "time_eligible": submit, "time_start": start, "time_end": end,
            "tres_alloc": tres_sql(tres), "tres_req": tres_sql(tres)}
        sql.append("insert into testbed_job_table (%s) values (%s);" % (", ".join(columns), ", ".join(map(str, columns.values()))))
        text = ",".join("%s=%d%s" % (name, count, "M" * (name == "mem")) for name, count in tres.items())
        export.append("".join("%s|" % value for value in (job, job, "testbed", user, uid, uid, account, partition, qos, wckey, "COMPLETED",
                                                          "0:0", submit, submit, start, end, "00:00:00", "10-00:00:00", node_list, text,
                                                          text, "job")))
    return "\n  ".join(sql), "\n  ".join(export)


BY_USER, BY_QOS, USERS = "cluster AccountUtilizationByUser", "cluster AccountUtilizationByQOS", "cluster UserUtilizationByAccount"
USER_KEYS, KEY_USERS, TOP = "cluster UserUtilizationByWckey", "cluster WCKeyUtilizationByUser", "user TopUsage"
SIZES, PAIR_SIZES, KEY_SIZES = ("job %s grouping=2,5" % name for name in ("SizesByAccount", "SizesByAccountAndWckey", "SizesByWckey"))
USAGE = (BY_USER, BY_QOS, USERS, USER_KEYS, KEY_USERS, TOP)
ALL = (*USAGE, SIZES, PAIR_SIZES, KEY_SIZES)
BY_PEOPLE = (BY_USER, USERS, TOP, SIZES, PAIR_SIZES, KEY_SIZES)
ACCOUNTS = ["accounts=" + names for names in ("research", "vision", "video", "vision,ops", "video,research", "nosuch", "VISION")]
PEOPLE = ["users=bob", "users=dave,alice", "users=nobody", "users=2002", "users=bob accounts=vision", "users=alice users=bob"]
# Slurm leaves the order of equal lines to chance, so TopUsage stops before the users without GPUs.
WITH_GPUS = [report + " topcount=4" * (report == TOP) for report in ALL]
CASES = {
    "layout": ALL,
    "layout-tres": ["-T gres/gpu " + report for report in WITH_GPUS] + ["-T cpu " + USERS],
    "layout-tree": [BY_USER + " tree", BY_QOS + " tree", BY_USER + " tree accounts=vision", "-P %s tree accounts=ops,speech" % BY_USER,
                    "-P %s tree users=bob" % BY_USER, "-P %s tree format=account,login,used" % BY_USER, "-T cpu,mem %s tree" % BY_USER],
    "accounts": ["-nP %s %s" % (report, words) for report in (BY_USER, BY_QOS, USERS, TOP, SIZES, PAIR_SIZES) for words in ACCOUNTS]
    + ["-nP %s accounts=root" % report for report in (USERS, TOP, SIZES)] + ["-nP %s accounts=" % report for report in (BY_USER, TOP)],
    "users": ["-nP %s %s" % (report, words) for report in BY_PEOPLE for words in PEOPLE
              if report != KEY_SIZES or "accounts=" not in words] + ["-nP %s users=" % BY_USER],
    "qos": ["-nP %s qos=%s" % (report, names) for report in (BY_USER, BY_QOS, USERS) for names in ("high", "cheap,normal", "HIGH")]
    + ["-nP %s format=account,login,qos,used" % BY_USER],
    "wckeys": ["-nP %s wckeys=%s" % (report, names) for report in (USER_KEYS, KEY_USERS, SIZES, PAIR_SIZES, KEY_SIZES)
               for names in ("sight", "nosuch")],
    "tres": ["-nP -T %s %s" % (names, report) for report in WITH_GPUS[:len(USAGE)]
             for names in ("gres/gpu:a100,cpu", "gres/gpu,gres/gpu:v100", "billing,mem")]
    + ["-nP -T %s %s users=bob" % (names, USERS) for names in ("ALL", "node", "energy", "GRES/GPU", "fs/disk", "vmem")]
    + ["-nP -T %s %s flatview" % (names, SIZES) for names in ("gres/gpu", "gres/gpu:a100", "billing", "mem")],
    "units": ["-P -t %s %s users=bob" % (unit, report) for unit in ("seconds", "hours", "h", "min") for report in (USERS, SIZES)],
    "top": ["-nP %s %s" % (TOP, words) for words in ("group", "topcount=2", "group topcount=2", "group accounts=vision")]
    + ["%s group" % TOP, "-nP -T gres/gpu,cpu %s group topcount=3" % TOP],
    "sizes": ["-nP %s %s" % (report, words) for report in (SIZES, PAIR_SIZES, KEY_SIZES) for words in (
        "flatview", "acctasparent", "flatview acctasparent", "printjobcount", "printjobcount flatview", "partitions=short",
        "nodes=n3", "gid=2002")]
    + ["-nP %s %s" % (report, words) for report in (SIZES, PAIR_SIZES) for words in (
        "acctasparent accounts=research", "acctasparent accounts=vision,ops", "flatview accounts=vision")]
    + ["-P job sizes format=account", "-P job SizesByWckey format=wckey,cluster", "-P job sizes grouping=individual",
       "-P job SizesByAccountAndWckey format=account"],
    "fields": ["%s format=%s" % pair for pair in (
        (BY_USER, "Accounts,Cluster,Login,QOS,Proper,TresCount,Used"), (BY_QOS, "Accounts,Cluster,QOS,TresCount,Used"),
        (USERS, "Accounts,Cluster,Login,Proper,TresCount,Used"), (USER_KEYS, "Cluster,Login,Proper,TresCount,Used,Wckey"),
        (KEY_USERS, "Cluster,Login,Proper,TresCount,Used,Wckey"), (TOP, "Account,Cluster,Login,Proper,Used"),
        (USERS, "account%20,login%-12,used"), (USERS, "ac,l,u"), (USERS, "tresname,used,energy"), (USERS, "login format=used"))],
    "abbreviations": ["-nP " + words for words in (
        "cl AccountUtilizationByQ acc=ops", "cluster UA users=dave", "cluster UW wckey=sound", "cluster WU wckey=sound", "user top u=dave",
        "cluster AccountUtilizationByUser dave", "user top dave", "user top clusters=testbed users=dave", "-M testbed user top users=dave",
        "-a user top users=dave", "--local user top users=dave", "-Q user top users=dave", "-p user top users=dave")],
    "utilization": ["-QP -T %s cluster Utilization format=cluster,tresname,allocated" % names
                    for names in ("cpu", "gres/gpu,gres/gpu:a100")],
    # The answers differ in the following cases.
    "unknown-names": ["-nP -T gpu " + TOP, "-nP -T gres/gpu:h100 " + TOP, "-nP -T cpu,nosuch %s users=dave" % TOP,
                      "-nP %s users=dave qos=nosuch" % USERS],
    "further-conditions": ["-nP %s users=carol" % USER_KEYS, "-nP %s users=carol qos=high" % TOP, "-nP %s users=bob wckeys=sound" % BY_USER,
                           "-nP %s accounts=ops" % KEY_SIZES, "-nP %s accounts=ops users=bob" % BY_QOS,
                           "-nP %s accounts=root users=dave" % BY_USER],
    "job-numbers": ["-nP %s jobs=1,2" % SIZES],
    "billing-of-nodes": ["-nP -T billing cluster Utilization format=reported"],
}
PERIODS = ["start=2019-02-01 end=2019-03-01", "start=2019-04-01 end=2019-05-01", "start=2019-03-01T03:00 end=2019-03-01T05:00",
           "start=03/01/19 end=03/02/19", "start=030119 end=030219", "start=03/01/19-03:00 end=03/01/19-04:00",
           "start=2019-03-01 end=2019-03-31T23:59:59", "start=2019-03-01T03:00 end=2019-03-01T03:00", "start=2019-03-02 end=2019-03-01"]


def command(words):
    """Slurm lists an account's QOS in an order that changes from run to run."""
    by_qos = BY_QOS in words or "qos=cheap,normal" in words
    return "sreport %s %s%s" % (words, MONTH, " | sort" * by_qos)


def generate(seed):
    cases = {name: list(map(command, lines)) for name, lines in CASES.items()}
    cases["periods"] = ["sreport -P %s %s" % (report, period) for period in PERIODS for report in (USERS, SIZES + " printjobcount")]
    cases["part-of-an-hour"] = ["sreport -nP %s start=2019-03-01T03:20 end=2019-03-01T05:40" % USERS]
    cases["rollup"] = ["sacctmgr -i %s 2>/dev/null" % words for words in ("rollup 2019-03-01 2019-03-02", "roll 2019-03-01 2019-03-02")]
    # Usage stays with an account that is deleted, and follows one that moves.
    cases["changed-tree"] = ["sacctmgr -i delete user bob account=video >/dev/null; sacctmgr -i delete account video >/dev/null",
                             "sacctmgr -i modify account speech set parent=ops >/dev/null"]
    cases["changed-tree"] += [command("-nP " + words) for words in (
        BY_USER, BY_USER + " accounts=research", BY_USER + " accounts=video", SIZES + " acctasparent")]
    return SETUP % history() + "".join("\n== %s\n%s\n" % (name, "\n".join(lines)) for name, lines in cases.items())
