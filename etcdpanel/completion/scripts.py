"""The completion script of each shell.

A script passes the words up to the cursor to `etcdpanel __complete`. That prints
`:path`, or one line for each candidate: the word, a tab and a description.
"""

# COMP_WORDS is split at `=` and `:`, so the line is split here.
_BASH = r"""
_etcdpanel() {
    local line=${COMP_LINE:0:COMP_POINT} words word _description
    read -ra words <<<"$line"
    [[ $line == *[[:space:]] ]] && words+=("")
    COMPREPLY=()
    while IFS=$'\t' read -r word _description; do
        if [[ $word == :path ]]; then
            compopt -o default 2>/dev/null
        else
            COMPREPLY+=("$word")
        fi
    done < <("${1/#\~\//$HOME/}" __complete "${words[@]:1}" 2>/dev/null)
}
complete -F _etcdpanel etcdpanel
"""

_ZSH = r"""
#compdef etcdpanel
_etcdpanel() {
    local -a lines
    lines=(${(f)"$(${~words[1]} __complete "${(@Q)words[2,CURRENT-1]}" "$PREFIX" \
        2>/dev/null)"})
    [[ $PREFIX == --*=* ]] && compset -P 1 '*='
    if [[ $lines[1] == :path ]]; then
        _files
    else
        lines=(${${lines%$'\t'}/$'\t'/:})
        _describe etcdpanel lines
    fi
}
if [[ $funcstack[1] == _etcdpanel ]]; then
    _etcdpanel "$@"
else
    compdef _etcdpanel etcdpanel
fi
"""

_FISH = r"""
function __etcdpanel_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l lines ($words[1] __complete $words[2..-1] "$current" 2>/dev/null)
    set -l flag (string match -r -- '^--[^=]*=' "$current")
    if test "$lines[1]" = :path
        set -l value (string replace -r -- '^--[^=]*=' '' "$current")
        set lines (__fish_complete_path "$value")
    end
    string join \n -- "$flag"$lines
end
complete -c etcdpanel -f -a '(__etcdpanel_complete)'
"""

SCRIPTS = {"bash": _BASH.lstrip(), "zsh": _ZSH.lstrip(), "fish": _FISH.lstrip()}
