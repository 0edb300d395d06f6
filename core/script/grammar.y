// The grammar of scripts (docs/reference/scripts.md). Its actions emit instructions as they go, so there is no syntax tree and nothing
// recurses. compiler.hpp has the actions; they report errors by throwing.
%require "3.8"
%expect 0
%define api.pure full
%define api.prefix {kahuna_script_}
%define api.value.type {kahuna::script::symbol}
%define api.token.prefix {TOKEN_}
%define api.token.raw
%define parse.error custom
%param {kahuna::script::compiler& out}

%code top {
#include <vector>

#include "core/base/check.hpp"
#include "core/script/compiler.hpp"

// The stack grows by alloca(), so an exception leaks nothing. A level of nesting takes fewer than 32 entries.
#define YYSTACK_USE_ALLOCA 1
#define YYMAXDEPTH (32 * static_cast<long>(kahuna::kv::script_nesting_max))

using namespace kahuna::script;
using kahuna::kv::script_name_kind;
using kahuna::kv::script_outcome;
}

%code {
static int yylex(symbol* read, compiler& out) {
  *read = {out.next_token(), 0};
  return static_cast<int>(read->first.kind);
}

// Only called if the stack is full, which the bound on nesting prevents.
static void yyerror(compiler&, const char* message) { KAHUNA_CHECK(false, message); }
}

// In the order of kv::script_token_kind.
%token NAME "a name" STRING "a string" PARAMETER "a parameter" INTEGER "an integer" FLOAT "a float"
%token TRUE "true" FALSE "false" NULL "null"
%token LET GET EXISTS SCAN SET DELETE EXTEND IF FOR SWITCH RETURN THROW COMMIT ROLLBACK ADD REQUIRE
%token BEGIN END THEN ELSE IN DO CASE NX XX NOREV EX CMP CMPREV AT AS OF BY BUCKET PREFIX FOUND DELETED EXTENDED SLEEP
%token STRICT KEEPTTL AFTER BEFORE REVERSE LIMIT NOT
%token OPEN "(" CLOSE ")" CLOSE_BRACKET "]" COMMA ","
%token OPEN_BRACKET "[" RANGE ".." OR "||" AND "&&" ASSIGN "=" EQUAL "==" UNEQUAL "!="
%token LESS "<" LESS_OR_EQUAL "<=" GREATER ">" GREATER_OR_EQUAL ">=" PLUS "+" MINUS "-" TIMES "*" REMAINDER "%" DIVIDE "/"

// Weakest first.
%left ".."
%left "||"
%left "&&"
%left "=" "==" "!="
%left "<" "<=" ">" ">="
%left "+" "-"
%left "*" "/" "%"
%precedence NEGATION
%precedence NOT
%precedence "["

%%

// Closing tokens stand in the rule of what they close. Otherwise an error would expect only them, and not a further statement or element.
script: body | STRICT body;
body:
  block YYEOF                          { static_cast<void>(yynerrs); }
| begin block END
| begin "(" options ")" block END
;
begin: BEGIN                           { out.begin_transaction(); };
options: option | options "," option;
option: NAME "=" option_value          { out.read_option($1.first, $3.first); };
option_value: NAME | literal;

block: statement | block statement;

statement:
  read
| LET NAME "=" read                    { out.note_read_into($2.first); out.emit_assignment($2.first); }
| LET NAME "=" expression              { out.emit(opcode::keep_result, $1.first); out.emit_assignment($2.first); }
| write                                { out.emit(opcode::ask, $1.first); }
| if block END                         { out.land($1.number); }
| else block END                       { out.land($1.number); }
| for block END                        { out.emit(opcode::jump, $1.first, $1.number); out.land($1.number); }
| switch END                           { out.land($1.number); }
| switch ELSE block END                { out.land($1.number); }
| RETURN                               { out.emit_return($1.first); }
| RETURN expression                    { out.emit(opcode::keep_result, $1.first); out.emit_return($1.first); }
| THROW expression                     { out.emit(opcode::throw_text, $1.first); }
| COMMIT                               { out.emit_end($1.first, script_outcome::committed); }
| ROLLBACK                             { out.emit_end($1.first, script_outcome::rolled_back); }
;

// --- keys

key: NAME | STRING | PARAMETER;

read:
  key_read version                     { out.emit(opcode::ask, $1.first); }
| bucket_range                         { out.emit(opcode::ask, $1.first); }
| scan moment                          { out.refuse_scan($1.first); }
;
key_read:
  GET key                              { out.begin_statement(opcode::begin_get, $1.first, $2.first); }
| EXISTS key                           { out.begin_statement(opcode::begin_exists, $1.first, $2.first); }
;
bucket_read: GET BY BUCKET key         { out.begin_statement(opcode::begin_bucket, $1.first, $4.first); };
bucket_range:
  bucket_read moment
| bucket_range AFTER expression        { out.emit_option(opcode::after, $2.first); }
| bucket_range BEFORE expression       { out.emit_option(opcode::before, $2.first); }
| bucket_range LIMIT expression        { out.emit_option(opcode::limit, $2.first); }
| bucket_range REVERSE                 { out.emit_option(opcode::reverse, $2.first); }
;
scan: SCAN BY PREFIX key               { out.resolve(script_name_kind::prefix, $1.first, $4.first); };
version: moment | AT expression        { out.emit(opcode::at_revision, $1.first); };
moment: %empty {} | AS OF expression   { out.emit(opcode::as_of, $1.first); };

write:
  set
| DELETE key                           { out.begin_statement(opcode::begin_delete, $1.first, $2.first); }
| extend_key expression                { out.check_expiry($2.first); out.begin_statement(opcode::begin_extend, $1.first, $1.number); }
| add_key expression                   { out.begin_statement(opcode::begin_add, $1.first, $1.number); }
| required_lock expression             { out.begin_statement(opcode::begin_require, $1.first, $1.number); }
;
add_key: ADD key                       { $$.number = out.resolve(script_name_kind::key, $1.first, $2.first); };
required_lock: REQUIRE key             { $$.number = out.resolve(script_name_kind::lock, $1.first, $2.first); };
extend_key: EXTEND key                 { $$.number = out.resolve(script_name_kind::key, $1.first, $2.first); };
set_key: SET key                       { $$.number = out.resolve(script_name_kind::key, $1.first, $2.first); };
set:
  set_key expression                   { out.begin_statement(opcode::begin_set, $1.first, $1.number); }
| set NX                               { out.emit_option(opcode::if_absent, $2.first); }
| set XX                               { out.emit_option(opcode::if_present, $2.first); }
| set NOREV
| set KEEPTTL                          { out.emit_option(opcode::keep_lifetime, $2.first); }
| set EX expression                    { out.check_expiry($3.first); out.emit_option(opcode::expire, $2.first); }
| set CMP expression                   { out.emit_option(opcode::if_value, $2.first); }
| set CMPREV expression                { out.emit_option(opcode::if_revision, $2.first); }
;

// --- branches and loops. The number of each symbol is the list of jumps that have yet to land.

if: IF expression THEN                 { $$.number = out.emit_jump(opcode::jump_unless, $1.first); };
else: if block ELSE                    { $$.number = out.emit_jump(opcode::jump, $3.first); out.land($1.number); };

for: FOR NAME IN expression DO {
  out.emit(opcode::begin_loop, $1.first);
  $$.number = out.emit_jump(opcode::next_element, $1.first);
  out.emit_variable(opcode::store, $2.first);
};

// The subject stays on the stack until a case matches, or none has.
switch: SWITCH expression cases        { out.emit(opcode::pop, $1.first); $$.number = $3.number; };
cases: case | cases case               { $$.number = out.link($2.number, $1.number); };
case: match block                      { $$.number = out.emit_jump(opcode::jump, $1.first); out.land($1.number); };
match: CASE candidates THEN            { $$.number = out.emit_jump(opcode::jump, $1.first); out.land($2.number); };
candidates:
  expression                           { $$.number = out.emit_jump(opcode::jump_if_case, $1.first); }
| candidates "," expression            { $$.number = out.emit_jump(opcode::jump_if_case, $3.first, $1.number); }
;

// --- expressions

literal: STRING | PARAMETER | INTEGER | FLOAT | TRUE | FALSE | NULL;

expression:
  literal                              { out.emit_literal($1.first); }
| NAME                                 { out.emit_variable(opcode::load, $1.first); }
| NAME "(" arguments                   { out.emit_call($1.first, $3.number); }
| "[" elements                         { out.emit(opcode::make_array, $1.first, $2.number); }
| "(" expression ")"
| expression "[" expression "]"        { out.emit(opcode::index, $2.first); }
| NOT FOUND                            { out.emit_question($1.first, question::found); }
| NOT SET                              { out.emit_question($1.first, question::set); }
| NOT DELETED                          { out.emit_question($1.first, question::deleted); }
| NOT EXTENDED                         { out.emit_question($1.first, question::extended); }
| not expression %prec NOT             { out.leave(); out.emit(opcode::invert, $1.first); }
| minus expression %prec NEGATION      { out.leave(); out.emit_negation($1.first); }
| expression "*" expression            { out.emit(opcode::multiply, $2.first); }
| expression "/" expression            { out.emit(opcode::divide, $2.first); }
| expression "%" expression            { out.emit(opcode::remainder, $2.first); }
| expression "+" expression            { out.emit(opcode::add, $2.first); }
| expression "-" expression            { out.emit(opcode::subtract, $2.first); }
| expression "<" expression            { out.emit(opcode::less, $2.first); }
| expression "<=" expression           { out.emit(opcode::less_or_equal, $2.first); }
| expression ">" expression            { out.emit(opcode::greater, $2.first); }
| expression ">=" expression           { out.emit(opcode::greater_or_equal, $2.first); }
| expression "=" expression            { out.emit(opcode::equal, $2.first); }
| expression "==" expression           { out.emit(opcode::equal, $2.first); }
| expression "!=" expression           { out.emit(opcode::unequal, $2.first); }
| expression "&&"                      { $$.number = out.emit_jump(opcode::skip_and, $2.first); }
  expression                           { out.emit(opcode::check_boolean, $2.first, $3.number); out.land($3.number); }
| expression "||"                      { $$.number = out.emit_jump(opcode::skip_or, $2.first); }
  expression                           { out.emit(opcode::check_boolean, $2.first, $3.number); out.land($3.number); }
| expression ".." expression           { out.emit(opcode::range, $2.first); }
;
not: NOT                               { out.enter($1.first); };
minus: "-"                             { out.enter($1.first); };

// The number is the count of expressions; that of a token is 0.
arguments: ")" | expressions ")";
elements: "]" | expressions "]";
expressions:
  expression                           { $$.number = 1; }
| expressions "," expression           { $$.number = $1.number + 1; }
;

%%

static_assert(TOKEN_NAME == static_cast<int>(token_kind::name) && TOKEN_LET == static_cast<int>(token_kind::let) &&
              TOKEN_BEGIN == static_cast<int>(token_kind::begin) && TOKEN_NOT == static_cast<int>(token_kind::not_word) &&
              TOKEN_DIVIDE == static_cast<int>(token_kind::divide) && YYSYMBOL_YYUNDEF == static_cast<int>(token_kind::wrong));

static int yyreport_syntax_error(const yypcontext_t* context, compiler& out) {
  yysymbol_kind_t kinds[YYNTOKENS];
  const int count = yypcontext_expected_tokens(context, kinds, YYNTOKENS);
  std::vector<expected_token> expected;
  for (int i = 0; i < count; ++i) expected.push_back({static_cast<token_kind>(kinds[i]), yysymbol_name(kinds[i])});
  out.refuse_token(expected);
}

void kahuna::script::parse(compiler& out) { yyparse(out); }
