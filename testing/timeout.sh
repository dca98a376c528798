# Sourced by steps.sh: ends a step that takes too long, and names what it was running.
#
# Each step has a directory, which its processes inherit as SYNOD_STEP. That also identifies those that have detached
# themselves. It takes Linux's /proc; elsewhere a timeout is only reported.

[[ ${SYNOD_STEP_TIMEOUT:-1} =~ ^[1-9][0-9]*$ ]] || { echo "SYNOD_STEP_TIMEOUT must be a positive number of seconds" >&2 && exit 2; }

# Prints the seconds that a step may take from now: SYNOD_STEP_TIMEOUT, and no later than the Unix time SYNOD_DEADLINE.
time_limit() {
    local limit=${SYNOD_STEP_TIMEOUT:-7200} left
    left=$((${SYNOD_DEADLINE:-0} - $(date +%s)))
    [ -z "${SYNOD_DEADLINE:-}" ] || [ "$left" -ge "$limit" ] || limit=$left
    echo $((limit > 0 ? limit : 1))
}

# Children are included, since a test may have cleared their environment.
processes_of() {
    for process in $(grep -lszxF "SYNOD_STEP=$1" /proc/[0-9]*/environ | cut -d / -f 3); do
        echo "$process"
        grep -lsx "PPid:.$process" /proc/[0-9]*/status | cut -d / -f 3
    done | sort -nu
}

# running_in STEP LOG
running_in() {
    # The acceptance tests keep a file for each test in progress.
    cat "$1"/running.* 2>/dev/null
    # `cargo test` announces slow tests, or with one thread each test as it starts.
    awk '/^test .* (has been running|\.\.\. $)/ { running[$2]; next }
        /^test / { delete running[$2] }
        END { for (name in running) print name }' "$2"
    # Under nextest, each test is a process with its name as an argument.
    for process in $(processes_of "$1"); do
        echo "process $process: $(tr '\0\n' '  ' <"/proc/$process/cmdline" | sed 's|^[^ ]*/||' | cut -c 1-250)"
    done 2>/dev/null
}

# watchdog NAME STEP LOG: waits until its input is closed. At the time limit, writes STEP/timeout and ends the step.
watchdog() {
    local limit
    limit=$(time_limit)
    read -r -t "$limit"
    [ $? -gt 128 ] || return 0
    { echo "TIMEOUT: $1, after $limit s. Still running:" && running_in "$2" "$3" | sed 's/^/    /'; } >"$2/timeout"
    kill -TERM $(processes_of "$2") 2>/dev/null
    read -r -t 5
    kill -KILL $(processes_of "$2") 2>/dev/null
}
