{ Pays with the ledger by HTTP and JSON. Copy this file into your program: it needs only Free Pascal 3.2 and OpenSSL.

  To try it, call the five samples at the end from a program of your own:

      program try; uses gongji; begin Samples('https://localhost:7701', PATIENT, HOSPITAL) end.

  The folder in GONGJI_CERTS has ca.crt, and the certificate with its key, client.pfx:

      openssl pkcs12 -export -legacy -descert -in client.crt -inkey client.key -out client.pfx -passout pass:

  Free Pascal 3.2 does not check if a node's certificate belongs to its address. Use it in a private network only. }
unit gongji;

{$mode objfpc}{$H+}

interface

uses SysUtils;

type
  TOutcome = (
    Done,
    Pending,   { It has applied for quota, which the donor's province funds or declines. Do not apply again. }
    Refused,   { A rule forbids it. Nothing has changed. }
    Reversed,  { It was done, and reversed later. }
    Unknown,   { It may have been done, or may still be done. Send the same text again later. }
    Wrong      { This text cannot be accepted. If you sent it before, it may have been done then. }
  );

  TAnswer = record
    Status: Integer;  { 0 if there was no answer. }
    Text: string;
  end;

var
  { The addresses of one or more nodes, such as 'https://localhost:7701'. }
  Nodes: TStringArray;
  { If you compute the ids of persons, set the fingerprint of your key, so that the ledger refuses a wrong one. }
  Fingerprint: string;

{ Sends the same request to one node after the other, for two minutes at most, until there is a final answer with
  this word. One without it comes from a firewall or a proxy. }
function Ask(const Path: string; const Text: string = ''; const Word: string = ''): TAnswer;
{ Sends a transaction until its outcome is known, for two minutes at most. }
function Submit(const Text: string): TAnswer;
{ Returns a new request id. }
function NewId: string;
{ Says what an answer to a transaction means. Only status 200 is a decision. }
function Outcome(const Answer: TAnswer): TOutcome;
{ Returns the first field with this name, or an empty text. }
function Field(const Answer: TAnswer; const Name: string): string;
{ Sends a request once. Without a text, it is a GET. Each header is a name and a value. }
function Send(const Url, Text: string; const Headers: array of string): TAnswer;
procedure Samples(const Addresses, Patient, Hospital: string);

implementation

uses Classes, DateUtils, FpHttpClient, Math, OpenSslSockets, SslSockets, Ssockets, StrUtils;

type
  TClient = class(TFPHTTPClient)
    procedure AddCertificates(Sender: TObject; AHandler: TSocketHandler);
  end;

var
  { The node that is asked first. It changes only when this node fails. }
  Preferred: Integer = 0;

procedure TClient.AddCertificates(Sender: TObject; AHandler: TSocketHandler);
begin
  if AHandler is TSSLSocketHandler then with TSSLSocketHandler(AHandler) do
  begin
    VerifyPeerCert := True;
    CertificateData.CertCA.FileName := GetEnvironmentVariable('GONGJI_CERTS') + '/ca.crt';
    CertificateData.PFX.FileName := GetEnvironmentVariable('GONGJI_CERTS') + '/client.pfx';
  end;
end;

function Outcome(const Answer: TAnswer): TOutcome;
begin
  Result := Unknown;
  case Answer.Status of
    200:
      case Field(Answer, 'outcome') of
        'OUTCOME_DONE': Result := Done;
        'OUTCOME_PENDING': Result := Pending;
        'OUTCOME_REFUSED': Result := Refused;
        'OUTCOME_REVERSED': Result := Reversed;
      end;
    400, 401, 403, 404, 409, 413: if Pos('"error":{', Answer.Text) > 0 then Result := Wrong;
  end;
end;

function Field(const Answer: TAnswer; const Name: string): string;
var
  Start: Integer;
begin
  Start := Pos('"' + Name + '":"', Answer.Text);
  if Start = 0 then Exit('');
  Start := Start + Length(Name) + 4;
  Result := Copy(Answer.Text, Start, PosEx('"', Answer.Text, Start) - Start);
end;

function Send(const Url, Text: string; const Headers: array of string): TAnswer;
var
  Client: TClient;
  Body: TStringStream;
  I: Integer;
begin
  Result := Default(TAnswer);
  Client := TClient.Create(nil);
  Body := TStringStream.Create('');
  try
    Client.AfterSocketHandlerCreate := @Client.AddCertificates;
    Client.ConnectTimeout := 5000;
    Client.IOTimeout := 20000;
    for I := 0 to Length(Headers) div 2 - 1 do Client.AddHeader(Headers[2 * I], Headers[2 * I + 1]);
    if Text <> '' then
    begin
      Client.AddHeader('Content-Type', 'application/json');
      Client.RequestBody := TStringStream.Create(Text);
    end;
    try
      Client.HTTPMethod(IfThen(Text = '', 'GET', 'POST'), Url, Body, []);
      Result.Text := Body.DataString;
      { Without the last brace, the answer was cut off. Without the first one, it is the page of a firewall. }
      if StartsStr('{', Result.Text) and EndsStr('}', Result.Text) then Result.Status := Client.ResponseStatusCode;
    except
      on Error: Exception do Result.Text := Error.Message;
    end;
  finally
    Client.RequestBody.Free;
    Client.Free;
    Body.Free;
  end;
end;

function Ask(const Path, Text, Word: string): TAnswer;
var
  Stop: TDateTime;
  Tries: Integer = 0;
  Node: Integer;
  Headers: TStringArray = nil;
begin
  if Fingerprint <> '' then Headers := ['gongji-key-fingerprint', Fingerprint];
  Node := Preferred mod Length(Nodes);
  Stop := IncMinute(Now, 2);
  repeat
    Result := Send(Nodes[Node] + Path, Text, Headers);
    if (Result.Status = 200) and ((Word = '') or (Pos(Word, Result.Text) > 0)) then Exit;
    if Outcome(Result) = Wrong then Exit;
    Node := (Node + 1) mod Length(Nodes);
    Preferred := Node;
    if Now > Stop then Exit;
    WriteLn(StdErr, Result.Status, ' ', Result.Text, '; trying again');
    Inc(Tries);
    Sleep(Min(100 * Tries, 2000));
  until False;
end;

function Submit(const Text: string): TAnswer;
begin
  Result := Ask('/v2/transactions', Text, '"outcome":"');
end;

function NewId: string;
begin
  Result := Field(Ask('/v2/request-id', '', '"request_id":"'), 'request_id');
end;

procedure Samples(const Addresses, Patient, Hospital: string);
var
  Bill: string;
  Answer: TAnswer;

  { Writes a revision of a bill. The highest one counts. docs/province/platform.md says when to send which. }
  function Revision(Number: Integer; const Amount: string; Exact: Boolean): string;
  begin
    Result := Format('{"request_id":"%s","caller":{"institution":"%s"},"revise_bill":' +
      '{"bill":"%s","revision":%d,"beneficiary":"%s","amount":"%s","exact":%s}}',
      [NewId, Hospital, Bill, Number, Patient, Amount, BoolToStr(Exact, 'true', 'false')]);
  end;

begin
  Nodes := Addresses.Split(',');
  Bill := NewId;

  { 1. Ask relatives to pay a bill. The patient pays the rest at the counter. }
  Answer := Submit(Revision(1, '98.60', False));
  case Outcome(Answer) of
    Done: WriteLn('pay: Done, aid ', Field(Answer, 'aid'));
    Refused: WriteLn('pay: Refused, ', Field(Answer, 'zh'));
  else
    WriteLn('pay: ', Outcome(Answer), ' ', Answer.Text);
  end;

  { 2. The reply was lost, or your program has crashed. Send the revision again: it counts only once. }
  WriteLn('lost reply: ', Outcome(Submit(Revision(1, '98.60', False))));

  { 3. Refund a part. A higher revision names the aid that remains. }
  WriteLn('refund: ', Outcome(Submit(Revision(2, '42.00', True))));

  { 4. Cancel the bill. You need not know what became of its earlier revisions. }
  WriteLn('cancel: ', Outcome(Submit(Revision(3, '0.00', True))));

  { 5. Compare a day with your own books. The clock of this computer shows Chinese time. }
  Answer := Ask('/v2/institutions/' + Hospital + '/days/' + FormatDateTime('yyyy-mm-dd', Now));
  WriteLn('day: ', Copy(Answer.Text, Pos('"totals"', Answer.Text), MaxInt));
end;

end.
