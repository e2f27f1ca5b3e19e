# For clauses.sh: prints each cited clause with its file and its test. A citation belongs to the test that contains it,
# or to the test that directly follows its comment.

function cite(text, test) {
    while (match(text, /(^|[^A-Za-z0-9_])[A-Z][0-9]+\.[0-9]+/)) {
        clause = substr(text, RSTART, RLENGTH)
        text = substr(text, RSTART + RLENGTH)
        sub(/^[^A-Z]+/, "", clause)
        if (text !~ /^[A-Za-z_]/) print clause "\t" FILENAME "\t" test
    }
}

function begin_test(prefix, suffix) {
    name = $0
    sub(prefix, "", name)
    sub(suffix, "", name)
}

FNR == 1 {
    name = comment = ""
    is_test_code = FILENAME ~ /(^|\/)tests(\/|\.rs$)/ || FILENAME !~ /\/src\// || FILENAME ~ /^fuzz\//
}
/^#\[cfg\(test\)\]/ { is_test_code = 1 }
!is_test_code { next }

/^ *(\/\/|#)/ {
    cite($0, "")
    comment = comment " " $0
    next
}
/^ *(pub[a-z()]* )?(async )?fn / {
    begin_test("^.*fn ", "[(<].*")
    # In these folders, a macro makes a test of each function.
    if (comment !~ /#\[test\]/ && FILENAME !~ /(black-box\/tests|tests\/cases)\//) name = ""
}
/^ *(test|it)\(["']/ { begin_test("^[^(]*\\(.", "[\"'], .*") }
FILENAME ~ /\.json$/ && /^ *\{?"id": "/ { begin_test("^ *\\{?\"id\": \"", "\".*") }
{
    cite(comment " " $0, name)
    comment = ""
}
/^}/ { name = "" }
